# The labs: a folder each, NN-name, which is found by itself. Its experiment is what `lab::Lab name()` returns, in the namespace
# coterie::labs, with '_' for '-'. COTERIE_LAB=NN-name builds that one alone.
set(COTERIE_LAB "" CACHE STRING "build these labs only, such as 03-replication; empty: all")
if(COTERIE_LAB)
  set(folders ${COTERIE_LAB})
  if("25-parallel-sum" IN_LIST folders AND NOT "02-scaling" IN_LIST folders)
    list(PREPEND folders 02-scaling)  # it has the fit of Amdahl's law
  endif()
  set(pages "")
else()
  set(pages fallacies.md questions.md teaching.md troubles.md)
  list(TRANSFORM pages PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  file(GLOB experiments RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS [0-9][0-9]-*/*.cc)
  foreach(experiment ${experiments})
    get_filename_component(folder ${experiment} DIRECTORY)
    list(APPEND folders ${folder})
  endforeach()
  list(REMOVE_DUPLICATES folders)
  list(SORT folders)
endif()

set(declarations "")
set(calls "")
set(texts *.md diagrams/*.svg ../exercises/*.md ../exercises/*/*.md ${PROJECT_SOURCE_DIR}/docs/formats/exercise.md
          ${PROJECT_SOURCE_DIR}/docs/course/consistency-models.md)
set(sources ${CMAKE_CURRENT_BINARY_DIR}/all.cc)
set(tests labs_test.cc)
if(NOT COTERIE_LAB)
  list(APPEND tests documents_test.cc)
endif()
foreach(folder ${folders})
  string(REGEX REPLACE "^[0-9]+-" "" name ${folder})
  string(REPLACE "-" "_" name ${name})
  string(APPEND declarations "lab::Lab ${name}();\n")
  string(APPEND calls "      in_folder(${name}(), \"${folder}\"),\n")
  file(GLOB files CONFIGURE_DEPENDS ${folder}/*.cc)
  foreach(file ${files})
    if(file MATCHES "_test\\.cc$")
      list(APPEND tests ${file})
    else()
      list(APPEND sources ${file})
      if(NOT folder MATCHES "^(01|06|09|11|14|15|19|22|34)-")  # their sources have local names in common
        set_source_files_properties(${file} PROPERTIES UNITY_GROUP ${name})
      endif()
    endif()
  endforeach()
  set(page ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/README.md)
  if(EXISTS ${page})  # one that is being written may lack it; a test does not let that stand
    list(APPEND pages ${page})
  endif()
  file(GLOB study ${folder}/case-study.md)
  list(APPEND pages ${study})
  list(APPEND texts ${folder}/*.md)
endforeach()

# The texts become a source when it is built, so that a changed sentence does not configure the project again.
file(GLOB texts RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS ${texts})
list(JOIN texts , paths)
list(TRANSFORM texts PREPEND ${PROJECT_SOURCE_DIR}/)
add_custom_command(OUTPUT texts.cc DEPENDS documents.cmake ${texts} VERBATIM
                   COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} -DPATHS=${paths} -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/texts.cc
                           -P ${CMAKE_CURRENT_SOURCE_DIR}/documents.cmake)
list(APPEND sources documents.cc ${CMAKE_CURRENT_BINARY_DIR}/texts.cc)
configure_file(all.cc.in all.cc @ONLY)

add_library(coterie_labs STATIC ${sources})
target_link_libraries(coterie_labs PUBLIC coterie_lab_page)
get_property(algorithms GLOBAL PROPERTY COTERIE_ALGORITHMS)
target_link_libraries(coterie_labs PUBLIC coterie_lab coterie_trial coterie_state coterie_checker coterie_real coterie_guard coterie_encoding
                      ${algorithms})
pkg_check_modules(COMPRESSORS REQUIRED IMPORTED_TARGET liblz4 libzstd)  # gigabyte --real measures them
target_link_libraries(coterie_labs PRIVATE PkgConfig::COMPRESSORS)
coterie_precompile(coterie_labs)
set_target_properties(coterie_labs PROPERTIES UNITY_BUILD ${COTERIE_UNITY} UNITY_BUILD_MODE GROUP)
if(COTERIE_UNITY)  # clang would compare the names in a function with the local constants of the lab's other sources
  target_compile_options(coterie_labs PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-shadow>)
endif()
if(COTERIE_TESTS)
  coterie_test(labs_test SOURCES ${tests} USES coterie_labs rapidcheck)
  add_dependencies(labs_test coterie)  # some labs measure real nodes
  add_test(NAME labs.pages COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/tests/lab/test_readme.py ${CMAKE_BINARY_DIR}/coterie ${pages})
  add_test(NAME labs.json COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/tests/lab/test_json.py ${CMAKE_BINARY_DIR}/coterie
                                  ${CMAKE_SOURCE_DIR}/docs/formats/lab.schema.json)
  add_test(NAME labs.grade COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/tests/lab/test_grade.py ${CMAKE_BINARY_DIR}/coterie
                                   ${CMAKE_CURRENT_SOURCE_DIR}/grade.py)
  add_test(NAME labs.diagrams COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/diagrams/draw.py --check)
  set_tests_properties(labs.pages labs.json labs.grade PROPERTIES TIMEOUT 900)
endif()

add_executable(lab_own_run EXCLUDE_FROM_ALL browser/main.cc)  # what the WebAssembly program is compared with
target_link_libraries(lab_own_run PRIVATE coterie_labs coterie_lab_page)
if(COTERIE_LABS_WASM)
  include(ExternalProject)
  ExternalProject_Add(labs_wasm SOURCE_DIR ${CMAKE_CURRENT_SOURCE_DIR}/browser BINARY_DIR ${PROJECT_BINARY_DIR}/wasm
                      CMAKE_ARGS -DNATIVE=${PROJECT_BINARY_DIR} LOG_CONFIGURE ON LOG_BUILD ON LOG_OUTPUT_ON_FAILURE ON
                      LOG_MERGED_STDOUTERR ON BUILD_ALWAYS ON INSTALL_COMMAND "")
  install(FILES ${PROJECT_BINARY_DIR}/labs-wasm.js DESTINATION libexec/coterie COMPONENT server)
endif()
