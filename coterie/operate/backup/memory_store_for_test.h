// For tests: an ObjectStore in memory that fails when it is told to, and hands out small pieces.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "coterie/operate/object_store/object_store.h"

namespace coterie::backup::testing {

class MemoryStore final : public object_store::ObjectStore {
 public:
  std::map<std::string, std::string> objects;
  // So many more appends, finishes and removals succeed. To the storage, a backup whose calls fail
  // from some point on looks like one that was killed there.
  uint64_t changes_left = UINT64_MAX;
  Fault fault = Fault::no_space;  // from then on
  // Is told of each "write", each "remove", and each full page of a "list".
  std::function<void(std::string_view kind)> on_request = [](std::string_view) {};
  static constexpr size_t page_size = 10;

  Result<std::unique_ptr<object_store::ObjectWriter>> create(const std::string& name) override {
    return std::unique_ptr<object_store::ObjectWriter>(std::make_unique<Writer>(*this, name));
  }
  Result<std::unique_ptr<object_store::ObjectReader>> open(const std::string& name) override {
    if (!objects.contains(name)) return fail(Fault::not_found, "there is no " + name);
    return std::unique_ptr<object_store::ObjectReader>(std::make_unique<Reader>(objects[name]));
  }
  Result<std::vector<object_store::ObjectInfo>> list_folder(
      const std::string& folder, const object_store::Meanwhile& meanwhile) override {
    const std::string prefix = folder.empty() ? "" : folder + "/";
    std::vector<object_store::ObjectInfo> all;
    for (auto one = objects.lower_bound(prefix);
         one != objects.end() && one->first.starts_with(prefix);
         one = objects.upper_bound(all.back().name)) {
      all.push_back({one->first, one->second.size()});
      if (all.size() % page_size != 0) continue;
      on_request("list");
      COTERIE_CHECK(object_store::give_way(meanwhile));
    }
    return all;
  }
  Result<std::vector<std::string>> folders(const object_store::Meanwhile& /*meanwhile*/) override {
    std::set<std::string> names;
    for (const auto& [name, bytes] : objects) {
      if (const size_t slash = name.find('/'); slash != name.npos)
        names.insert(name.substr(0, slash));
    }
    return std::vector(names.begin(), names.end());
  }
  Result<void> remove(const std::string& name) override {
    on_request("remove");
    COTERIE_CHECK(change());
    objects.erase(name);
    return {};
  }
  Result<void> remove_abandoned() override { return {}; }
  std::string location() const override { return "memory"; }

 private:
  struct Writer final : object_store::ObjectWriter {
    Writer(MemoryStore& into, std::string as) : store(into), name(std::move(as)) {}
    Result<void> append(std::string_view more) override {
      bytes += more;
      return store.change();
    }
    Result<void> finish() override {
      COTERIE_CHECK(store.change());
      store.objects[name] = bytes;
      store.on_request("write");
      return {};
    }
    MemoryStore& store;
    std::string name, bytes;
  };
  struct Reader final : object_store::ObjectReader {
    explicit Reader(std::string all) : bytes(std::move(all)) {}
    Result<std::string_view> next() override {
      const std::string_view piece = std::string_view(bytes).substr(offset, offset / 2 + 7);
      offset += piece.size();
      return piece;
    }
    std::string bytes;
    size_t offset = 0;
  };

  Result<void> change() {
    if (changes_left == 0) return fail(fault, "the storage is full");
    --changes_left;
    return {};
  }
};

}  // namespace coterie::backup::testing
