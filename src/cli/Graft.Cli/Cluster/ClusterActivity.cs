using System.Text.Json;

namespace Graft.Cli;

/// <summary>The running writes and queries and the open transactions on all members.</summary>
/// <param name="Entries">The entries of <c>/api/v1/activity</c>, oldest first.</param>
/// <param name="Gap">Why the list is incomplete; empty if it is complete.</param>
internal sealed record ClusterActivity(IReadOnlyList<JsonElement> Entries, string Gap);
