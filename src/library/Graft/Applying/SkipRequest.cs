using Graft.Consensus;

namespace Graft;

/// <summary>
/// Requests that an upcoming entry be skipped, because the log contains a later skip command for that entry.
/// </summary>
internal sealed record SkipRequest(LogIndex Entry);
