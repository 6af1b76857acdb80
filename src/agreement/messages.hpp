// What a member and its leader tell each other about votes. Each message continues the previous one on its link.
#pragma once

#include <cstdint>

#include "agreement/votes.hpp"
#include "base/digest_at.hpp"
#include "flotilla/types.hpp"

namespace flotilla::agreement {

/// All that a member reports beside its votes.
struct Standing {
  Term term;
  DigestAt confirmed;    ///< the newest digest that it has known as confirmed with the data at hand
  Index agreed;          ///< its own votes are the confirmed ones up to here
  Index decision;        ///< its votes follow all decisions up to this entry
  Index unsure_through;  ///< it may have given votes up to here that it cannot show
  Index fixed_through;   ///< it has applied the entries up to here without a confirmation, and cannot drop them
  Index held;            ///< it does not run this entry; 0 if there is none
  std::uint64_t crashed_build = 0;  ///< the build that `held` has crashed or hung; 0 if the program lacks its command
  bool is_complete = false;         ///< its log has an entry of this term, so it shows all its votes for earlier terms
  bool is_void = false;             ///< its data is being replaced, so it has no votes
  bool has_lost_data = false;       ///< its program could not compute `confirmed` again

  friend bool operator==(const Standing&, const Standing&) = default;
};

/// From a member to its leader.
struct Report {
  Standing standing;
  Votes votes;            ///< they replace those that it has reported after their base
  bool is_first = false;  ///< on this link and in this term, so it has taken no confirmation before
};

/// From the leader to a member.
struct Confirmation {
  Term term;
  Index newest;    ///< the last confirmed entry, which may be beyond `votes`
  Index decision;  ///< the newest one that these votes follow
  Votes votes;
};

}  // namespace flotilla::agreement
