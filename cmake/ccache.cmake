# coterie_use_ccache(root)   compiles through ccache where it is installed; `root` is that of the checkout.
function(coterie_use_ccache root)
  find_program(COTERIE_CCACHE ccache)
  if(COTERIE_CCACHE)
    # The base directory and no hash of the working one: all checkouts share one cache. The sloppiness: what is compiled with a
    # precompiled header is cached, too (precompile.cmake has its checksum). The tunable gives the compiler's heap huge pages.
    set(launcher ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${root} CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
        CCACHE_PCH_EXTSUM=1 GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ${COTERIE_CCACHE})
    set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher} PARENT_SCOPE)
    set(CMAKE_C_COMPILER_LAUNCHER ${launcher} PARENT_SCOPE)
  endif()
endfunction()
