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
  // False: spring() has broken the work off. Of nested calls, the innermost one ends.
  // REQUIRES: no Lua function runs between this call and spring()
  template <class Work>
  bool completes(const Work& work) {
    return run([](const void* given) { (*static_cast<const Work*>(given))(); }, &work);
  }

  bool is_set() const { return is_set_; }  // within completes()
  void spring() const;                     // it does not return. REQUIRES: is_set()

 private:
  bool run(void (*call)(const void*), const void* work);

  bool is_set_ = false;
};

}  // namespace coterie
