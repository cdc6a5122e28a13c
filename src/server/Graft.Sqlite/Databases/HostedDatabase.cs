using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A SQL group that runs on this node. Thread-safe.</summary>
#pragma warning disable CA1001 // The source has no timer, and its token is used after the database has closed.
internal sealed class HostedDatabase(SqliteDatabase database, NamedGroups registry)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _closed = new();
    private string? _name = registry.Find(database.Group.Id)?.Name;

    internal GroupId Id => Group.Id;

    /// <summary>The name, which outlasts a drop. Empty if the registry has never listed the group.</summary>
    internal string Name => IsDefault ? DatabaseNames.Default : (_name ??= registry.Find(Id)?.Name) ?? "";

    internal bool IsDefault => Id == GraftNode.DefaultGroup;

    internal SqliteDatabase Database => database;

    internal GraftGroup Group => database.Group;

    internal SqliteStateMachine Machine => database.Machine;

    /// <summary>Whether clients may use the database. One with unreadable settings must accept a restore.</summary>
    internal bool IsOpen =>
        IsDefault
        || Machine
            is { State: { IsRetired: false, IsCopying: false } }
                or { State: null, IsPastAgreement: true, HasAgreed: false };

    /// <summary>Whether the database is a copy, and this node doesn't know that the copy has ended.</summary>
    internal bool IsCopying =>
        Machine.State is { } state ? state.IsCopying : !IsOpen && CopyOwner.Of(registry.Find(Id)) is not null;

    internal bool IsRetired => Machine.State is { IsRetired: true };

    /// <summary>Canceled once the group has been deleted, or the node is stopping.</summary>
    internal CancellationToken Closed => _closed.Token;

    internal void Close() => _closed.Cancel();
}
