namespace Graft.Cli.Tests;

/// <summary>How a <see cref="LimitClients"/> client sends a script.</summary>
internal enum RequestKind
{
    /// <summary>One statement that only reads.</summary>
    Query,

    /// <summary>One statement outside a transaction.</summary>
    Write,

    /// <summary>An interactive transaction, with a request for each statement.</summary>
    Transaction,
}
