coterie_tier(sweeps)
coterie_test(blocks_test HEADERS state SOURCES blocks_test.cc block_costs_test.cc collection_requests.cc USES coterie_state LABELS slow)
