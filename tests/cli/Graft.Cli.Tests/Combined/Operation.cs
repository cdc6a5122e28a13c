namespace Graft.Cli.Tests;

/// <summary>The statements of one client. Without a kind of transaction, each statement commits by itself.</summary>
internal sealed record Operation(AuditedDatabase Database, Feature Protocol, Feature? Kind)
{
    /// <summary>A statement that precedes the transaction on the same connection.</summary>
    internal string? Prelude { get; init; }

    internal string[] Statements { get; init; } = [];

    internal Feature[] Features { get; init; } = [];

    internal Feature? Fault { get; init; }

    /// <summary>Statements that another client commits while the transaction is open.</summary>
    internal string[]? Rival { get; init; }

    internal bool RollsBack { get; init; }

    internal bool MayFail { get; init; }

    internal string? Begin =>
        Kind switch
        {
            Feature.Immediate => "BEGIN IMMEDIATE",
            Feature.Deferred => "BEGIN",
            Feature.Optimistic => "BEGIN CONCURRENT",
            _ => null,
        };

    internal Operation Add(string[] statements, params Feature[] features) =>
        this with
        {
            Statements = [.. Statements, .. statements],
            Features = [.. Features, .. features],
        };
}
