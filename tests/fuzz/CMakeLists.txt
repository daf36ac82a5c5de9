# Fuzzers of what spans modules; those of one module stand beside its code as *_fuzz.cc (cmake/module.cmake).
find_package(GTest REQUIRED)  # for the LogDriver
add_library(fuzz_replay STATIC replay.cc)
coterie_fuzzer(address_fuzz.cc coterie_net coterie_torture)
coterie_fuzzer(batch_fuzz.cc coterie_state)
coterie_fuzzer(commands_fuzz.cc coterie_state GTest::gtest)
coterie_fuzzer(cron_fuzz.cc coterie_state coterie_functions GTest::gtest)
coterie_fuzzer(peers_fuzz.cc coterie_host)
coterie_fuzzer(state_snapshot_fuzz.cc coterie_state GTest::gtest)
