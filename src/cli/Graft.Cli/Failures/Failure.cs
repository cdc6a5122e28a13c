using System.Collections.Immutable;

namespace Graft.Cli;

/// <summary>Describes why a command failed, for both users and scripts.</summary>
/// <param name="Code">The category, which is also the exit code.</param>
/// <param name="Message">One plain sentence, in lower case, without a trailing period.</param>
internal sealed record Failure(FailureCode Code, string Message)
{
    /// <summary>Additional details, one per line.</summary>
    internal ImmutableArray<string> Facts { get; init; } = [];

    internal Outcome Outcome { get; init; }

    /// <summary>Whether retrying the command is safe and may succeed.</summary>
    internal bool IsRetryable { get; init; }

    /// <summary>Whether the node doesn't serve an HTTP request, possibly because of its old release.</summary>
    internal bool IsMissingRoute { get; init; }

    /// <summary>Suggested next steps, usually commands.</summary>
    internal ImmutableArray<string> Hints { get; init; } = [];

    /// <summary>Creates a usage error for an invalid argument or setting.</summary>
    internal static FailureException Usage(string message, params string[] hints) =>
        new(new Failure(FailureCode.Usage, message) { Hints = [.. hints] });
}
