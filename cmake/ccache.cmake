# coterie_use_ccache(root)   compiles through ccache where it is installed; `root` is that of the checkout.
function(coterie_use_ccache root)
  find_program(COTERIE_CCACHE ccache)
  if(COTERIE_CCACHE)
    # The compiler's heap gets huge pages. Clang, which takes all its memory from malloc, is a tenth faster still with jemalloc.
    set(heap GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT CMAKE_CROSSCOMPILING)
      find_library(COTERIE_COMPILER_MALLOC libjemalloc.so.2)
      if(COTERIE_COMPILER_MALLOC)
        set(heap LD_PRELOAD=${COTERIE_COMPILER_MALLOC} MALLOC_CONF=thp:always,metadata_thp:auto,dirty_decay_ms:-1)
      endif()
    endif()
    # The base directory and no hash of the working one: all checkouts share one cache. The sloppiness: what is compiled with a
    # precompiled header is cached, too (precompile.cmake has its checksum).
    set(launcher ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${root} CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
        CCACHE_PCH_EXTSUM=1 ${heap} ${COTERIE_CCACHE})
    set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher} PARENT_SCOPE)
    set(CMAKE_C_COMPILER_LAUNCHER ${launcher} PARENT_SCOPE)
  endif()
endfunction()
