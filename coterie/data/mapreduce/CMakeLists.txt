# The name mapreduce belongs to the simulated algorithm of the course. The launcher for Dask and Spark is compiled in as text.
coterie_module(map_reduce DIR data/mapreduce UNITY USES coterie_os coterie_recipes coterie_changes coterie_gzip)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS launcher.py)
file(READ launcher.py launcher)
configure_file(launcher_source.cc.in launcher_source.cc @ONLY)
target_sources(coterie_map_reduce PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/launcher_source.cc)
