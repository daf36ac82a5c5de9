// A value on the disk is read when it is first used, which may be deep within a command. If it cannot be read,
// the process ends, since a half-executed write cannot be taken back. Work that changes nothing, or only a copy
// that is then thrown away, is broken off instead.
//
// The quick build runs no destructors on the way to the trap (NO_CATCH in cmake/module.cmake). So keep large
// things, and whatever must be undone, outside the work.
#pragma once

namespace coterie {

class LossTrap {
 public:
  // False: the work has met a value that cannot be read. Of several traps, the innermost one springs.
  // REQUIRES: no Lua function runs between this trap and the value
  template <class Work>
  static bool completes(const Work& work) {
    return run([](const void* given) { (*static_cast<const Work*>(given))(); }, &work);
  }

  static bool is_set();
  static void spring();  // within a trap, it does not return

 private:
  static bool run(void (*call)(const void*), const void* work);
};

}  // namespace coterie
