// A value on the disk is read when it is first used, which may be deep within a command. If it cannot be read,
// the process ends, since a half-executed write cannot be taken back. Work that changes nothing, or only a copy
// that is then thrown away, is broken off instead.
//
// Destructors run on the way to the trap, so no module with NO_CATCH (cmake/module.cmake) may hold anything there.
// One that may read a value needs noexcept(false), and must leave half-changed data alone if has_sprung().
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

  bool is_set() const { return is_set_; }          // within completes()
  bool has_sprung() const { return has_sprung_; }  // and the work has not ended yet
  void spring();                                   // it does not return. REQUIRES: is_set()

 private:
  bool run(void (*call)(const void*), const void* work);

  bool is_set_ = false, has_sprung_ = false;
};

}  // namespace coterie
