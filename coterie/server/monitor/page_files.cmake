# Writes the source OUTPUT, which holds the files of the folder `page`. It runs during the build, so that editing a page does not configure again.
set(page ${CMAKE_CURRENT_LIST_DIR}/page)
file(GLOB names RELATIVE ${page} ${page}/*.html ${page}/*.css ${page}/*.js ${page}/*.svg)
foreach(name ${names})
  file(READ ${page}/${name} text)
  string(APPEND rows "    {\"${name}\", R\"embedded(${text})embedded\"},\n")
endforeach()
configure_file(${CMAKE_CURRENT_LIST_DIR}/page_files.cc.in ${OUTPUT} @ONLY)
file(TOUCH ${OUTPUT})
