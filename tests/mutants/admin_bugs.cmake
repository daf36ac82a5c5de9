# The planted bugs of configured logins and of pauses, as in tiering_bugs.cmake.
storage_bug(admin-unchanged-lines-applied UsersInState.AStartAppliesOnlyWhatHasChangedInItsFile)
storage_bug(admin-pause-left-to-nodes UsersInState.NoWriteIsExecutedDuringAPause)
