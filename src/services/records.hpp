// Members ask each other for the records that their journals lack. net/PROTOCOL.md#records
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "flotilla/status.hpp"
#include "services/service.hpp"

namespace flotilla::services {

inline constexpr Tag records_tag = 0x06;
/// In place of a position, this asks for the lineage.
inline constexpr Index lineage_position{UINT64_MAX};

/// Thread: loop.
class Records final : public Service {
 public:
  /// Gets the file of a volume. The error `damaged` means that the member lacks it, and any other one that it may have it.
  using Answer = std::function<void(const Result<SharedBytes>&)>;
  /// Finds the entries after a position. It may answer after this service has ended.
  using Find = std::function<void(Index position, const Answer&)>;

  Records(Context context, Find find);
  ~Records() override;

  void set_local(const net::Hello& local) override;
  /// `answer` runs in a later turn. Requires: the previous one has run.
  void ask(const MemberInfo& member, Index position, Answer answer);

 private:
  void serve(net::LinkServer::ConnectionId connection, const net::ReceivedFrame& frame);
  void end_after(Duration delay, const Result<SharedBytes>& result);

  Context context_;
  const Find find_;
  net::LinkServer server_;
  const std::shared_ptr<std::size_t> serving_ =
      std::make_shared<std::size_t>();  ///< late answers see that it has expired
  std::unique_ptr<net::Link> link_;
  NodeId asked_;
  Answer answer_;
  Loop::TimerId timer_ = 0;
};

}  // namespace flotilla::services
