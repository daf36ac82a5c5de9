# The planted bugs of sharding that a unit test finds. The tests of those modules are linked once more, with the bugs. Each line
# below names a bug, and a test that must fail with it.
add_executable(shard_tests_with_bugs bug_from_environment.cc
  $<TARGET_OBJECTS:shard_test> $<TARGET_OBJECTS:state_test> $<TARGET_OBJECTS:backup_test> $<TARGET_OBJECTS:node_test>)
target_link_libraries(shard_tests_with_bugs PRIVATE ${all_bugs} backup_with_bugs
  $<TARGET_PROPERTY:state_test,LINK_LIBRARIES> $<TARGET_PROPERTY:backup_test,LINK_LIBRARIES>)

function(shard_bug name test)
  add_test(NAME shard_bug.${name} COMMAND shard_tests_with_bugs --gtest_filter=${test})
  set_tests_properties(shard_bug.${name} PROPERTIES ENVIRONMENT COTERIE_PLANTED_BUG=shard-${name}
    PASS_REGULAR_EXPRESSION " 1 FAILED TEST" TIMEOUT 300)
endfunction()

# A simulated state loads too quickly for a read to meet it. The shell turns the abort into an exit code.
add_test(NAME copy_bug.read-while-loading COMMAND sh -c "\"$0\" --gtest_filter=ShortOfMemory.NobodySees* || true" $<TARGET_FILE:shard_tests_with_bugs>)
set_tests_properties(copy_bug.read-while-loading PROPERTIES ENVIRONMENT COTERIE_PLANTED_BUG=copy-read-while-loading
  PASS_REGULAR_EXPRESSION "invariant broken: .*keys_dropped" TIMEOUT 300)

# Routing and transactions
shard_bug(await-misses-push BlockingPop.GetsAnElementThatIsPushedAtAnyStep)
shard_bug(catalog-not-spread Routed.ScriptsAndFunctionsAreKnownInEveryGroup)
shard_bug(catalog-version-unchecked Routed.AGroupThatHasMissedAFunctionGetsItWithTheNextRequest)
shard_bug(commit-after-abort PausedCoordinator.NeitherReadsNorWritesHalfOfATransaction)
shard_bug(decision-not-kept DeadCoordinator.LeavesAllOrNothingAtEveryStep)
shard_bug(fence-not-raised Routed.OnceAndFenceHoldInEveryGroup)
shard_bug(forgets-too-early DeadCoordinator.LeavesAllOrNothingAtEveryStep)
shard_bug(header-names-old-catalog Routed.AGroupThatHasMissedAFunctionGetsItWithTheNextRequest)
shard_bug(late-lock-begins PausedCoordinator.NeitherReadsNorWritesHalfOfATransaction)
shard_bug(lock-released-by-timeout DeadCoordinator.LeavesAllOrNothingAtEveryStep)
shard_bug(locks-wait-in-any-order Contention.NoTransactionIsLostOrSeenInPart)
shard_bug(pipeline-overtakes Routed.NoCommandOvertakesOneThatWaitsForItsGroup)
shard_bug(pop-lost-with-its-reply Routed.APopWhoseReplyIsTooLargeTakesNothing)
shard_bug(read-ignores-catalog WholeNodes.RefuseAReadThatNamesANewerCatalog)
shard_bug(reads-skip-the-decision PausedCoordinator.NeitherReadsNorWritesHalfOfATransaction)
shard_bug(snapshot-wants-rising-revisions FourGroups.SurviveSnapshotsAmidManyClients)
shard_bug(snapshot-without-locks Routed.LocksAndWaitingRequestsSurviveASnapshot)
shard_bug(tracking-hears-nothing WholeNodes.HearOfChangedKeysWhileTheirClientsTrackSome)
shard_bug(xread-forgets-its-place Routed.AReaderOfStreamsKeepsItsPlace)

# Rehearsals
shard_bug(large-destination-seems-absent LargeValues.AreNotFetchedToBeOverwritten)
shard_bug(late-key-misses-flush LongScripts.DoNotFindAKeyThatTheyHaveFlushed)
shard_bug(script-always-restarts LongScripts.DrainAListAtTheCostOfWhatTheyMove)
shard_bug(script-sees-two-times LongScripts.SeeAllKeysAtOneTime)
shard_bug(trial-continues-without-copy LongScripts.GoOnWhenTheOwnerHasLostItsCopy)
shard_bug(trial-copy-older-than-lock LongScripts.SeeWhatWasWrittenToAKeyBeforeTheyLockedIt)
shard_bug(trial-keeps-guesses LongScripts.LeaveNoGuessInTheOwnersCopy)
shard_bug(undo-loses-late-key LongScripts.KeepALateKeyWhenTheyAreUndone)

# Shared limits
shard_bug(commits-without-room SharedLimits.ManyTransactionsAtOnceDoNotOverfillTheNode)
shard_bug(evicts-in-first-group SharedLimits.TheGroupWithTheColdestKeysIsToldToEvict)
shard_bug(grants-ignored SharedLimits.OneTagOrAllGroupsCanFillMaxmemory)
shard_bug(grows-without-claim SharedLimits.LargeWritesToAllGroupsAtOnceDoNotOverfillTheNode)
shard_bug(growth-not-reserved SharedLimits.ManyStagedWritesAtOnceKeepToAQuota)
shard_bug(lock-stops-all-expiry SharedLimits.AStuckLockKeepsOnlyItsOwnKeysFromExpiring)
shard_bug(moving-keys-count-twice SharePlan.EvictsNothingForKeysThatAreChangingHands)
shard_bug(quota-for-each-group SharedLimits.AQuotaIsSharedAndADeletionAnywhereMakesRoomAtOnce)
shard_bug(refuses-on-old-news SharedLimits.AQuotaIsSharedAndADeletionAnywhereMakesRoomAtOnce)
shard_bug(reservation-stays SharedLimits.SurviveASnapshotAtEveryStep)
shard_bug(snapshot-without-shares SharedLimits.SurviveASnapshotAtEveryStep)
shard_bug(sweep-takes-locked-key SharedLimits.AStuckLockKeepsOnlyItsOwnKeysFromExpiring)
shard_bug(trial-not-judged SharedLimits.AStepThatIsTooLargeIsRefusedByItself)

# Replicas and links
shard_bug(only-first-group-defragmented GovernedNode.DefragmentsAllGroupsInOnePass)
shard_bug(deletion-not-finished Replicas.WhatIsLeftOfOneThatWasBeingDeletedNeverRunsAgain)
shard_bug(full-disk-stops-the-node Replicas.ANewOneWaitsForRoomOnAFullDisk)
shard_bug(ghost-group GroupLink.BelievesNeitherAnEarlierTermNorAnotherFoundingNorAStranger)
shard_bug(leader-outruns-successor Replicas.ASuccessorThatNeedsTheVoteOfABusyLeaderGetsIt)
shard_bug(level-above-cluster Replicas.AGroupKeepsItsFeatureLevelUntilAllNodesOfTheClusterAreUpgraded)
shard_bug(link-follows-deposed-leader GroupLink.BelievesNeitherAnEarlierTermNorAnotherFoundingNorAStranger)
shard_bug(link-skips-kept-replies GroupLink.TheNextLeaderGivesTheRepliesAndMessagesThatTheLastCouldNotSend)
shard_bug(rate-holds-writers LimitedCopy.HurriesRatherThanSlowTheWriters)
shard_bug(replica-reads-unconfirmed WholeNodes.DoNotReadFromAReplicaThatHasJustBeenCutOff)
shard_bug(replica-removed-before-successor-votes Replicas.NoneIsGivenUpWhileItsSuccessorIsDown)
shard_bug(slow-calls-time-out ShardsOnSlowDisks.FailOverWithoutAnError)
shard_bug(slow-syncs-untold ShardsOnSlowDisks.CommitTransactionsAcrossGroups)
shard_bug(stream-skips-gap StreamEnd.DeliversEachMessageOnceAndInOrderDespiteLossAndReordering)

# Moves and placement
shard_bug(adopted-keys-never-removed SlotImport.ACrowdedSlotTakesItsDeadlinesWithIt)
shard_bug(crowded-slot-never-expires DeadlineIndex.AgreesWithAnOrderedSetAndLeavesItsCopiesAlone)
shard_bug(dropped-with-transactions Controlled.AnEmptiedGroupIsDroppedOnlyWithoutTransactions)
shard_bug(key-revision-above-counter SlotImport.RaisesTheRevisionToThoseOfItsKeysAndCountsThemForQuotas)
shard_bug(late-batch-stays Planner.ABatchThatArrivesAfterThePlanHasChangedIsMovedBack)
shard_bug(locked-import-replaced SlotImport.StaysWhileItIsLocked)
shard_bug(rebalance-ignores-pins Planner.PinnedTagsStayInTheirZonesThroughEveryChange)
shard_bug(move-ignores-pressure MoverTest.MovesOnlySmallBatchesWhileMemoryIsShort)
shard_bug(snapshot-without-imports SlotImport.CarriesWhatRandomCommandsLeave)
shard_bug(waiters-stay-behind Routed.AWaiterFollowsItsSlot)
shard_bug(watch-misses-move Routed.WatchNoticesAKeyThatCameAndWentAtItsFormerOwner)
shard_bug(zone-rule-ignored Planner.PinnedTagsStayInTheirZonesThroughEveryChange)

# ONCE and FENCE
shard_bug(old-fence-hides-floor MergedNames.AResourceThatComesBackRefusesTheTokenThatItHadWhenItLeft)
shard_bug(old-names-not-inherited ShardedNames.LeaveTheControlGroupAfterAnUpgrade)
shard_bug(once-keeps-refusal NamesInGroups.AllIsUndoneWhenAScriptLeavesItsGroup)
shard_bug(retired-number-runs MergedNames.ANumberOfARetiredClientStaysUsed)
shard_bug(seal-hears-one-group NamesInGroups.ASealAndItsWriteAgreeWhicheverComesFirst)
shard_bug(seal-hides-reply MergedNames.ASealGivesWayToTheRealReply)
shard_bug(seal-ignores-locks NamesInGroups.ASealAndItsWriteAgreeWhicheverComesFirst)
shard_bug(tokens-drift-apart ShardedNames.ATokenOfAQuietGroupIsAboveTheOlderOnesOfABusyGroup)
shard_bug(transaction-left-half-done NamesInGroups.AllIsUndoneWhenAScriptLeavesItsGroup)
shard_bug(voided-number-runs NamesInGroups.ASealHoldsInAGroupThatWasDown)

# The control group, and recovery
shard_bug(claim-ignores-import AfterALoss.ATargetThatMissedOnlyTheHandoverKeepsWhatHadArrived)
shard_bug(claimed-slots-repeat-tokens AfterALoss.ClaimedSlotsRaiseTheRevisionToThePresent)
shard_bug(control-voter-never-replaced ControlVoters.AStandbyReplacesOneThatIsDownOrRemoved)
shard_bug(forgotten-group-stays-out AfterALoss.TheControlGroupLearnsOfSlotsAndGroupsThatItMissed)
shard_bug(level-waits-for-lost-member Replicas.AGroupReachesTheLevelOfTheClusterWhileOneOfItsMembersIsDown)
shard_bug(link-outlives-recovery AfterALoss.ADataGroupGoesOnFromOneCopyWithHigherTokens)
shard_bug(needless-recovery-takes-over AfterALoss.ANeedlessRecoveryStopsOnlyItsOwnNode)
shard_bug(ready-needs-control ControlVoters.ANodeIsReadyWithoutTheirMajorityEvenAfterARestart)
shard_bug(recovered-catalog-stays-behind AfterALoss.TheGroupsTakeTheCatalogOfARecoveredControlGroup)
shard_bug(recovery-without-repair AfterALoss.ACopyThatMissedHandoversDropsAndClaimsSlots)
shard_bug(repair-believes-the-map AfterALoss.ASlotStaysWithTheOnlyCopyOfItsKeys)
shard_bug(restart-waits-for-control ControlVoters.ANodeIsReadyWithoutTheirMajorityEvenAfterARestart)
shard_bug(skipped-steps-return AfterALoss.NoResolverRepeatsTheSkippedStepsOfATransaction)
shard_bug(wait-asks-only-control ShardedWait.CountsTheCopiesOfTheWeakestGroupAndSyncsThem)

# Prefix rules and load
shard_bug(balance-follows-noise Rebalance.ASecondRunMovesNothing)
shard_bug(load-of-one-node PrefixRule.TheLoadOfAllNodesCountsForItsSlot)
shard_bug(missed-rules-not-spread AfterALoss.AGroupThatHasMissedAPrefixRuleCatchesUp)
shard_bug(prefix-rules-stay-behind PrefixRule.ThatIsOlderThanTheShardsHoldsInEveryLaterGroup)
shard_bug(rehash-leaves-keys RuleSteps.AreBoundedAndCanTurnBackAtAnyPoint)
shard_bug(rehash-without-lock PrefixRule.LosesNoWriteWhileItComesAndGoes)
shard_bug(scan-misses-rehash PrefixRule.AScanMissesNoKey)
shard_bug(snapshot-without-prefixes RuleSteps.ASnapshotKeepsARuleThatIsHalfDone)
shard_bug(watch-misses-rehash PrefixRule.WaitersWatchesAndOnceFollowTheirKeys)

# Backups and imports
shard_bug(backup-misses-new-group ShardedChain.EachGroupIsRestoredOnOneNode)
shard_bug(import-loses-expired-keys ShardedImport.StepsSeeExpiredKeysAlsoAfterTheirSlotsHaveMoved)
shard_bug(import-misses-other-writers ShardedImport.NoticesTheWritesOfOthers)
shard_bug(import-step-without-lock ShardedImport.ANewOwnerIsToldOfEveryStepThatCounts)
shard_bug(point-locks-during-outage ShardedBackupFails.ToTakeAPointWithoutAGroupButLocksNoOther)
shard_bug(point-without-locks ShardedChain.EachPointIsOneMomentWhileGroupsAndLeadersChange)
shard_bug(restore-keeps-locks ShardedChain.EachGroupIsRestoredOnOneNode)
shard_bug(backup-misses-once ShardedBackup.IsOneMomentWhileCoinsAndSlotsMove)
shard_bug(backup-ignores-pressure ShardedBackupUnderPressure.BeginsAgain)
shard_bug(backup-without-locks ShardedBackup.IsOneMomentWhileCoinsAndSlotsMove)
shard_bug(restore-revision-of-control ShardedBackup.IsOneMomentWhileCoinsAndSlotsMove)

# Backlogs of EVENTUAL
shard_bug(eventual-not-marked ShardedBacklog.IsAppliedOnceAndInOrder)
shard_bug(eventual-without-lock ShardedBacklog.IsAppliedOnceIfTwoNodesDeliverIt)
