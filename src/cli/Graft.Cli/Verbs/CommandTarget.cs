namespace Graft.Cli;

/// <summary>What a command acts on, as determined by <see cref="TargetResolver"/>.</summary>
/// <param name="Kind">The kind of target.</param>
/// <param name="Run">The invocation to connect with.</param>
internal sealed record CommandTarget(TargetKind Kind, Invocation Run)
{
    /// <summary>The name of the application's database that a read selects, if any.</summary>
    internal string? File { get; init; }

    /// <summary>The application's current data, for a restore.</summary>
    internal ProgramTarget? Program { get; init; }
}
