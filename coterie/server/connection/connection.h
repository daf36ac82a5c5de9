// One client's connection: a machine over bytes. It parses the requests, and passes each through
// admission (admission.h) and dispatch (dispatch.h), as far as the rules about order allow
// (clients/pipeline.h). Commands do not see this class, only the Client that it is.
//
// What is held back stays unparsed in the input buffer. It is taken up in a later turn (Hub::turn),
// never from within a call of the gateway; so the gateway is never called from within its own
// calls.
#pragma once

#include <string_view>
#include <vector>

#include "coterie/server/connection/clients/byte_stream.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

class Connection final : public ByteStream, public Client {
 public:
  Connection(Services& services, ClientInfo info, StreamHost& host);

  void on_bytes(std::string_view bytes) override;
  void on_end_of_input() override;
  bool awaits_search() const override { return pipeline_.replies().awaits_search(); }
  bool wants_input() const override;
  size_t input_bytes_wanted() const override;
  bool closed() const override { return Client::closed(); }
  bool cut_off() const override { return Client::cut_off(); }
  std::vector<Payload>& output() override;
  void on_sent() override;
  void on_disconnect() override;  // withdraws all that the client has asked for and registered

  // Like output(), but a very large reply comes whole. For hosts that have no socket to wait for.
  std::vector<Payload>& all_output() { return outbox_.pieces(); }
  // Answers with an error and closes, before anything was asked.
  void turn_away(std::string_view error);

 private:
  void begin_plan(uint64_t sequence, const ReplyPlan& plan) override;
  bool end_plan(uint64_t sequence, ReplyPlan& plan, Reply& answer) override;
  void charge_reply(size_t bytes) override;
  void on_tracked_reply() override;
  void resume_next_turn() override;
  void resume() override;
  bool lacks_room_for_replies();
  void ask_recalled();
  void process();
  Outcome execute(Words words);
  void command_done();
  void note_transaction_output();
  bool output_waits_for_exec() const;

  // The output was only +OK and +QUEUED when this EXEC began.
  struct AwaitedExec {
    uint64_t sequence = UINT64_MAX;  // of its reply
    uint64_t output_total_bytes = 0;
  };
  Services& services_;
  AwaitedExec awaited_exec_;
};

}  // namespace coterie::server
