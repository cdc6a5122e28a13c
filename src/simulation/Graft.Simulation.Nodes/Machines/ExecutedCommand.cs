namespace Graft.Simulation.Nodes;

/// <summary>What a leader's executor assumed and produced for one command of a <see cref="Subject"/>.</summary>
/// <param name="Name">The name that identifies the command in the simulation.</param>
/// <param name="Command">The command, without its name.</param>
/// <param name="At">The timestamps and seed, and the expected index.</param>
/// <param name="Position">The number of commands that precede this one in the executor's view.</param>
/// <param name="Previous">The name of the last of those commands.</param>
/// <param name="Result">The whole result.</param>
/// <param name="IsRefused">Whether the result is an error, and the command wasn't run.</param>
internal sealed record ExecutedCommand(
    string Name,
    ReadOnlyMemory<byte> Command,
    AppliedAt At,
    int Position,
    string Previous,
    ReadOnlyMemory<byte> Result,
    bool IsRefused
);
