/* SPDX-License-Identifier: Apache-2.0 */
extern "C" {
#include "sync/link/abseil_log.h"
}

#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink_registry.h>
#include <string>

struct abseil_sink final : absl::LogSink {
	abseil_log_fn *fn = nullptr;

	void Send(const absl::LogEntry &entry) override
	{
		fn(entry.log_severity() >= absl::LogSeverity::kError,
		   std::string(entry.source_filename()).c_str(), entry.source_line(),
		   std::string(entry.text_message()).c_str());
	}
};

void abseil_log_redirect(abseil_log_fn *fn)
{
	/* The sink is never destroyed, because gRPC's threads may log while the process exits. */
	abseil_sink *sink = new abseil_sink;

	sink->fn = fn;
	absl::AddLogSink(sink);
	absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
	absl::InitializeLog(); /* Until this call, Abseil ignores the threshold. */
}
