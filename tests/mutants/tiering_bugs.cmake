# The planted bugs of tiering and of increments that a unit test finds, as in shard_bugs.cmake.
function(storage_bug name test)
  add_test(NAME storage_bug.${name} COMMAND shard_tests_with_bugs --gtest_filter=${test})
  set_tests_properties(storage_bug.${name} PROPERTIES ENVIRONMENT COTERIE_PLANTED_BUG=${name}
    PASS_REGULAR_EXPRESSION " 1 FAILED TEST" TIMEOUT 300)
endfunction()

storage_bug(tiering-checkpoint-before-sync Tiering.ACheckpointWaitsUntilItsValuesAreDurable)
storage_bug(tiering-cold-read-overtaken Tiering.AColdReadHoldsUpOnlyItsOwnConnection)
storage_bug(tiering-entries-not-prefetched Tiering.ValuesThatAWriteNamesAreFetchedAhead)
storage_bug(tiering-file-removed-before-copies Tiering.DeletionsGiveSpaceBackAndPowerCutsLoseNothing)
storage_bug(tiering-halt-forgotten Tiering.AValueThatHasStoppedTheNodeIsRepairedBeforeItIsUsedAgain)
storage_bug(tiering-reads-not-prefetched Tiering.AColdReadHoldsUpOnlyItsOwnConnection)
storage_bug(tiering-script-fills-memory StoredState.AScriptThatChangesAllValuesStaysWithinTheLimits)
storage_bug(tiering-slot-fills-memory StoredState.ASlotMovesWithinTheLimitsAndItsValuesAreFetchedAhead)
storage_bug(tiering-space-never-returns Tiering.DeletionsGiveSpaceBackAndPowerCutsLoseNothing)
storage_bug(increment-misses-flush Increments.MissNoKindOfChange)
storage_bug(increment-on-too-old-base NodeIncrements.AReturningFollowerReceivesOnlyWhatHasChanged)
