# Data that released versions wrote (make.py), which every later one opens.
if(NOT COTERIE_TESTS OR NOT TARGET coterie)
  return()
endif()
add_executable(replay replay.cc)
target_link_libraries(replay PRIVATE coterie_host coterie_compression)
coterie_test_helper(replay node)
add_test(NAME released COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_released.py)
add_test(NAME released.secured COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_secured.py)
add_test(NAME released.operated COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_operated.py)
add_test(NAME released.shards COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_shards.py)
add_test(NAME released.tiered COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_tiered.py)
add_test(NAME released.witnessed COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_witnessed.py)
set_tests_properties(released released.secured released.operated released.shards released.tiered released.witnessed PROPERTIES LABELS e2e TIMEOUT 300
  ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_REPLAY=$<TARGET_FILE:replay>;COTERIE_TOLERATED_SILENCE=3s;PYTHONDONTWRITEBYTECODE=1")
set_tests_properties(released released.tiered PROPERTIES COST 60)

# The examples of that version compile against this one and print the same.
if(NOT COTERIE_LABS)
  return()
endif()
file(GLOB programs CONFIGURE_DEPENDS f364169/examples/*.cc)
foreach(program ${programs})
  get_filename_component(name ${program} NAME_WE)
  add_executable(released_${name} ${program})
  target_include_directories(released_${name} PRIVATE ${COTERIE_FORWARDING_HEADERS})
  coterie_precompile(released_${name})
  target_link_libraries(released_${name} PRIVATE coterie_sim coterie_clock coterie_quorum coterie_detect coterie_elect coterie_replicate
                        coterie_crdt coterie_guard coterie_link)
  add_test(NAME released.example.${name} COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:released_${name}>
           -DEXPECTED=${CMAKE_CURRENT_SOURCE_DIR}/f364169/examples/${name}.txt -P ${CMAKE_SOURCE_DIR}/examples/compare.cmake)
  coterie_move_to_tier(course TARGETS released_${name} TESTS released.example.${name})
endforeach()
