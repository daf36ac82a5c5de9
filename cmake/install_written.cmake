# While `cmake --install` runs: the files that name the prefix or are made from the program's own help. Takes `source`, the folder
# dist/, `program`, as it was built, and `work`, a folder for what is written.
file(READ ${source}/coterie.service unit)
string(REPLACE "/usr/local/bin" "${CMAKE_INSTALL_PREFIX}/bin" unit "${unit}")
file(WRITE ${work}/coterie.service "${unit}")
file(READ ${source}/redis-server-drop-in.conf drop_in)
string(REPLACE "/usr/local" "${CMAKE_INSTALL_PREFIX}" drop_in "${drop_in}")
file(WRITE ${work}/redis-server-drop-in.conf "${drop_in}")
file(REMOVE_RECURSE ${work}/man1)
execute_process(COMMAND ${source}/man_pages ${program} ${work}/man1 COMMAND_ERROR_IS_FATAL ANY)

file(INSTALL ${work}/coterie.service DESTINATION ${CMAKE_INSTALL_PREFIX}/lib/systemd/system)
file(INSTALL ${work}/redis-server-drop-in.conf DESTINATION ${CMAKE_INSTALL_PREFIX}/share/coterie)
file(INSTALL ${work}/man1 DESTINATION ${CMAKE_INSTALL_PREFIX}/share/man)
