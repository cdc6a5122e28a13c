using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Server;

/// <summary>A server's external dependencies. In production, the real disk and SQLite.</summary>
internal sealed record ServerDependencies
{
    /// <summary>The storage for the node's log and snapshots. If null, the data directory is used.</summary>
    internal IDisk? Disk { get; init; }

    /// <summary>The node's SQL databases. Null if the server runs another state machine.</summary>
    internal DatabaseHost? Databases { get; init; }

    /// <summary>Creates the state machine.</summary>
    internal required Func<IStateMachine> Machine { get; init; }

    /// <summary>Returns the accounts that may authenticate.</summary>
    internal Func<AccountList> Accounts { get; init; } = static () => AccountList.Empty;

    /// <summary>Returns whether the accounts can be used for authentication.</summary>
    internal Func<AccountState> AccountState { get; init; } = static () => Server.AccountState.Current;

    /// <inheritdoc cref="AccountMonitor.IsStarting"/>
    internal Func<bool> IsStarting { get; init; } = static () => false;

    /// <summary>Waits briefly if the accounts are about to become current.</summary>
    internal Func<CancellationToken, ValueTask> WaitForAccounts { get; init; } = static _ => default;

    /// <summary>Adds the sender to a command, if the state machine supports that.</summary>
    internal Func<ReadOnlyMemory<byte>, CommandSender?, ReadOnlyMemory<byte>> WithSender { get; init; } =
        static (command, _) => command;

    /// <summary>Whether the cluster has agreed on the engine configuration, as far as this node knows.</summary>
    internal Func<bool> HasAgreed { get; init; } = static () => true;

    /// <summary>Whether a command switches to another SQLite library, so the archive needs a base snapshot.</summary>
    internal Func<ReadOnlyMemory<byte>, bool> ChangesLibrary { get; init; } = static _ => false;

    /// <summary>Returns the known structural damage of the database, which the archive then has too.</summary>
    internal Func<string?> FindDamage { get; init; } = static () => null;

    /// <summary>Whether the state machine supports <see cref="SqlWire.QueryFrom"/>.</summary>
    internal bool SharesReaders { get; init; }

    /// <summary>Routes SQL to the databases of the <c>graft run</c> application. Null if there is none.</summary>
    internal ApplicationRouter? Router { get; init; }

    /// <summary>Extensions added to the server.</summary>
    internal ServerParts Parts { get; init; } = new();

    /// <summary>The clock for the timeouts of a connection's first bytes.</summary>
    internal TimeProvider ConnectionTime { get; init; } = TimeProvider.System;

    /// <summary>The clock for shutdown timeouts.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Creates the database for a group.</summary>
    internal required Func<GraftGroup, ISqlDatabase> Database { get; init; }
}
