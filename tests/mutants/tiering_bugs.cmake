# The planted bugs of tiering that a unit test finds, as in shard_bugs.cmake.
function(tiering_bug name test)
  add_test(NAME tiering_bug.${name} COMMAND shard_tests_with_bugs --gtest_filter=${test})
  set_tests_properties(tiering_bug.${name} PROPERTIES ENVIRONMENT COTERIE_PLANTED_BUG=tiering-${name}
    PASS_REGULAR_EXPRESSION " 1 FAILED TEST" TIMEOUT 300)
endfunction()

tiering_bug(checkpoint-before-sync Tiering.ACheckpointWaitsUntilItsValuesAreDurable)
tiering_bug(cold-read-overtaken Tiering.AColdReadHoldsUpOnlyItsOwnConnection)
tiering_bug(entries-not-prefetched Tiering.ValuesThatAWriteNamesAreFetchedAhead)
tiering_bug(file-removed-before-copies Tiering.DeletionsGiveSpaceBackAndPowerCutsLoseNothing)
tiering_bug(halt-forgotten Tiering.AValueThatHasStoppedTheNodeIsRepairedBeforeItIsUsedAgain)
tiering_bug(reads-not-prefetched Tiering.AColdReadHoldsUpOnlyItsOwnConnection)
tiering_bug(script-fills-memory StoredState.AScriptThatChangesAllValuesStaysWithinTheLimits)
tiering_bug(slot-fills-memory StoredState.ASlotMovesWithinTheLimitsAndItsValuesAreFetchedAhead)
tiering_bug(space-never-returns Tiering.DeletionsGiveSpaceBackAndPowerCutsLoseNothing)
