#include "datadir/conversion.hpp"

#include "convert/convert.hpp"
#include "datadir/layout.hpp"
#include "datadir/plan.hpp"
#include "datadir/start.hpp"

namespace flotilla::datadir {

Result<Identity> read_or_convert_identity(files::FileSystem& files, const Options& options, const Commands& commands,
                                          const std::function<void(unsigned percent)>& progress) {
  auto identity = read_identity(files, identity_path(options.data_dir));
  if (!identity && identity.error() == Errc::not_found) {
    if (auto cleared = convert::clear_unfinished(files, options.data_dir); !cleared) return fail(cleared.error());
  }
  if (identity || identity.error() != Errc::version_unsupported) return identity;
  const auto old = convert::read_old_identity(files, options.data_dir);
  if (!old) return fail(old.error());
  if (!*old) return identity;
  if (auto same = check_cluster_id(options, (*old)->cluster_id); !same) return fail(same.error());
  if (auto parts = check_parts(files, options.data_dir); !parts) return fail(parts.error());
  const convert::DatabaseOptions database{
      .data_dir = options.data_dir, .log_sink = options.log_sink, .progress = progress};
  if (auto converted = convert::convert(files, options, commands, **old, database); !converted)
    return fail(converted.error());
  // Version 0.1.0 stored no earlier sessions. The other members accept an empty list of them (services::follows).
  const Identity converted{(*old)->cluster_id, (*old)->node_id, (*old)->incarnation, {}};
  return write_identity(files, identity_path(options.data_dir), converted).map([&] { return converted; });
}

}  // namespace flotilla::datadir
