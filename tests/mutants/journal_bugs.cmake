# The planted bugs of the shared journal, each with the unit test that finds it. tiering_bugs.cmake has the function.
storage_bug(disk-journal-hides-held-writes SharedJournal.ReadsSeeWhatIsHeld)
storage_bug(disk-journal-hole-overlooked SharedJournal.ABadBatchMarksAllReplicasAsDamaged)
storage_bug(disk-journal-not-synced SharedJournal.OneSyncServesAllLogs)
storage_bug(disk-journal-outlives-key SharedJournal.ItGoesWithTheOldKey)
storage_bug(disk-journal-overruns-tail SharedJournal.AFullRingIsBypassedUntilItHasRoom)
storage_bug(disk-journal-redo-not-synced JournalCrashes.NorDoesOneAtAnyStepAfterAKillOrAFailedSync)
storage_bug(disk-journal-revives-old-records SharedJournal.RecordsOfAFormerReplicaStayDead)
storage_bug(disk-journal-write-back-not-synced JournalCrashes.APowerCutAtAnyStepLosesNothing)
