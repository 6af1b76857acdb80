#include "services/farewell.hpp"

#include "services/administration.hpp"

namespace flotilla::services {

Farewell::Farewell(const Context& context, const Error& why)
    : server_(context.loop, context.mux, administration_options(context),
              // Another code would say something about the member that is refused.
              {.up = [reason = Error(Errc::stopped, why.message(), why)](auto, const net::Hello&) -> Result<void> {
                 return fail(reason);
               },
               .frame = [](auto, const net::ReceivedFrame&) {},
               .down = [](auto, const Error&) {}}) {}

}  // namespace flotilla::services
