// See read_ahead.h.
#include "coterie/data/pipe/read_ahead.h"

#include <future>
#include <utility>

namespace coterie::pipe {

namespace {

class ReadAhead final : public Source {
 public:
  explicit ReadAhead(std::unique_ptr<Source> source) : source_(std::move(source)) {}
  ~ReadAhead() override { discard_next(); }

  Result<void> seek(const std::string& position) override {
    discard_next();
    return source_->seek(position);
  }

  Result<Batch> read(Duration wait) override {
    Result<Batch> batch = next_.valid() ? next_.get() : source_->read(wait);
    pass_commit_on();
    if (batch && !batch->caught_up)
      next_ = std::async(std::launch::async, [this] { return source_->read(Duration()); });
    return batch;
  }

  void committed(const std::string& position) override {
    committed_ = position;
    if (!next_.valid()) pass_commit_on();
  }

 private:
  void discard_next() {
    if (next_.valid()) static_cast<void>(next_.get());
    pass_commit_on();
  }

  void pass_commit_on() {
    if (committed_) source_->committed(*std::exchange(committed_, std::nullopt));
  }

  const std::unique_ptr<Source> source_;
  std::future<Result<Batch>> next_;
  std::optional<std::string> committed_;  // which `source_` has not been told yet
};

}  // namespace

std::unique_ptr<Source> with_read_ahead(std::unique_ptr<Source> source) {
  return std::make_unique<ReadAhead>(std::move(source));
}

}  // namespace coterie::pipe
