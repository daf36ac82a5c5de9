# The module, and the parts of its page: style and script are files of their own kinds (page/), turned into one source here.
set(page ${CMAKE_CURRENT_SOURCE_DIR}/page)
# In the order in which they use each other.
set(scripts data scale past svg nodes clients labels messages overview select cursor moments player legend state controls draw start)
set(rules controls drawing)

# A piece of the page as a string of the source. One each: compilers bound the length of a literal.
function(read_literals variable extension)
  set(literals "")
  foreach(name ${ARGN})
    file(READ ${page}/${name}.${extension} text)
    string(APPEND literals "R\"coterie_page(${text})coterie_page\",\n")
  endforeach()
  set(${variable} "${literals}" PARENT_SCOPE)
endfunction()

file(GLOB page_files CONFIGURE_DEPENDS ${page}/*)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page_files})
read_literals(scripts js ${scripts})
read_literals(rules css ${rules})
file(READ ${page}/light.css light_css)
file(READ ${page}/dark.css dark_css)
file(READ ${page}/body.html body_html)
file(READ ${page}/page.css page_css)
file(READ ${page}/page.js page_js)
configure_file(${page}/page_parts.cc.in ${CMAKE_CURRENT_BINARY_DIR}/page_parts.cc @ONLY)

coterie_module(picture DIR tools/picture UNITY RARE_PATHS USES coterie_checker TEST_USES rapidcheck)
target_sources(coterie_picture PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page_parts.cc)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/page_parts.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
coterie_optimize_if_hot(${CMAKE_CURRENT_BINARY_DIR}/page_parts.cc cold)  # it has only data
