# cmake -DROOT=... -DPATHS=a,b -DOUTPUT=texts.cc -P documents.cmake: the source of labs::documents(), with the text of these files.
string(REPLACE "," ";" paths "${PATHS}")
set(entries "")
foreach(path ${paths})
  file(READ ${ROOT}/${path} text)
  string(APPEND entries "      {\"${path}\", R\"document(${text})document\"},\n")
endforeach()
file(WRITE ${OUTPUT} "// Made by coterie/course/labs/documents.cmake.
#include \"coterie/course/labs/documents.h\"

const coterie::lab::Documents& coterie::labs::documents() {
  static const lab::Documents all = {
${entries}  };
  return all;
}
")
