# Flags that hold for every target. The reasons are in docs/decisions/.
set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

# Clang uses the standard library of the g++ on the path, even where the system has an older one.
set(gcc_version ${CMAKE_CXX_COMPILER_VERSION})
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  execute_process(COMMAND g++ -dumpversion OUTPUT_VARIABLE gcc_version OUTPUT_STRIP_TRAILING_WHITESPACE)
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  add_compile_options(--gcc-install-dir=${gcc_folder})
  add_link_options(--gcc-install-dir=${gcc_folder})
endif()
if(NOT gcc_version VERSION_GREATER_EQUAL 16)
  message(FATAL_ERROR "Coterie needs GCC 16 or later, also as the standard library of clang, but this one is '${gcc_version}' (docs/operate/build.md)")
endif()

if(PROJECT_IS_TOP_LEVEL)
  add_compile_options(-Wall -Wextra -Wshadow $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor>)
  # Only with the compilers that check every change: a warning that another compiler has added must not stop its user's build.
  string(REGEX MATCH "^(GNU 16|Clang 22)\\." checked_compiler "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}")
  if(checked_compiler)
    set(checked_compiler ON)
  endif()
  option(COTERIE_WERROR "treat warnings as errors" ${checked_compiler})
  if(COTERIE_WERROR)
    add_compile_options(-Werror)
  endif()
else()
  add_compile_options(-w)  # the warnings, and errors, of another project are for its own sources
endif()
add_compile_options(-ffp-contract=off -fno-omit-frame-pointer)
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fsigned-char)  # as on x86-64, so that bytes compare and widen alike on all replicas
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # The project uses no coroutines.
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fno-coroutines>)
  # The compiler collects its garbage less often, which saves a twentieth of its time.
  add_compile_options(--param=ggc-min-heapsize=524288)
  # Known false alarms of g++ at -O2.
  add_compile_options(-Wno-array-bounds -Wno-stringop-overflow -Wno-restrict -Wno-maybe-uninitialized -Wno-dangling-pointer -Wno-stringop-overread)
endif()
add_compile_definitions(BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_SEPARATE_COMPILATION
                        BOOST_ASIO_DISABLE_CONCEPTS)
include_directories(${PROJECT_SOURCE_DIR})

# Places in messages and in debug information are told from the root of the project, whoever built it and where.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fdebug-prefix-map=${PROJECT_SOURCE_DIR}=.)

include(${CMAKE_CURRENT_LIST_DIR}/ccache.cmake)
if(NOT COTERIE_PROFILE)  # ccache would change the sources' paths in only one of the two builds, and the profile would not fit
  coterie_use_ccache(${PROJECT_SOURCE_DIR})
endif()

set(COTERIE_SANITIZE "" CACHE STRING "sanitizers, as -fsanitize takes them")
if(COTERIE_SANITIZE)
  add_compile_options(-fsanitize=${COTERIE_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${COTERIE_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Calls instead of inline checks compile a quarter faster. ASan sees most of what the two slowest checks of UBSan would.
    add_compile_options(--param=asan-instrumentation-with-call-threshold=0 -fno-sanitize=vptr,object-size)
    # As shared libraries, ASan refuses LD_PRELOAD and UBSan ignores log_path.
    add_link_options(-static-libasan -static-libubsan -static-libtsan)
  endif()
endif()
if(COTERIE_MUTANTS)
  add_compile_definitions(COTERIE_MUTANTS=1)
endif()

# The two builds of `./dev optimize`. Both use the same folder, because g++ keeps each object's profile beside it.
set(COTERIE_PROFILE "" CACHE STRING "generate: the programs count what they execute; use: optimize by those counts, and at link time")
if(COTERIE_PROFILE AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "COTERIE_PROFILE needs g++")
elseif(COTERIE_PROFILE STREQUAL "generate")
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate)
elseif(COTERIE_PROFILE STREQUAL "use")
  # Code that the training did not reach is optimized as usual, not for size. The correction is for counts that threads have raced on.
  add_compile_options(-fprofile-use -fprofile-partial-training -fprofile-correction -Wno-missing-profile)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
  add_link_options(-Wno-stringop-overread -Wno-stringop-overflow)  # the false alarms above, which the linker would repeat
elseif(COTERIE_PROFILE)
  message(FATAL_ERROR "COTERIE_PROFILE takes generate or use")
endif()

# fmt forces its packing of arguments inline, which without optimization takes a kilobyte for each list of types.
if(COTERIE_QUICK)
  add_compile_definitions(FMT_INLINE=inline)
endif()

# What `coterie up`, INFO and `coterie bench` call this build.
if(COTERIE_SANITIZE OR COTERIE_PROFILE STREQUAL "generate" OR NOT CMAKE_BUILD_TYPE MATCHES "^(Release|RelWithDebInfo|MinSizeRel)$")
  set(COTERIE_BUILD_KIND debug)
elseif(COTERIE_PROFILE)
  set(COTERIE_BUILD_KIND profile-guided)
elseif(COTERIE_QUICK)
  set(COTERIE_BUILD_KIND quick)
else()
  set(COTERIE_BUILD_KIND full)
endif()
