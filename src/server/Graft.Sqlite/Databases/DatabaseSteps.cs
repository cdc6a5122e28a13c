using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The steps of a creation or a drop that write to the database's own log.</summary>
/// <remarks>Any node may run a step repeatedly. A step does nothing once the group is deleted.</remarks>
internal sealed class DatabaseSteps(DatabaseHost host, GroupId id, Attempts attempts)
{
    private const int OwnerOffset = sizeof(long) + 1;

    // Each attempt to retire a database stops the write that is running, but more long writes may be queued.
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Encodes the initial settings, which the registry keeps for the node that opens the database.</summary>
    /// <remarks><c>size limit i64 · restoring u8 · for a copy, its CopyOwner</c></remarks>
    internal static byte[] EncodeSettings(long maxBytes, bool isRestoring = false, CopyOwner? copy = null)
    {
        byte[] settings = new byte[OwnerOffset + (copy is null ? 0 : CopyOwner.Size)];
        BinaryPrimitives.WriteInt64LittleEndian(settings, maxBytes);
        settings[sizeof(long)] = isRestoring ? (byte)1 : (byte)0;
        copy?.Write(settings.AsSpan(OwnerOffset));
        return settings;
    }

    internal static ReadOnlySpan<byte> CopyOwnerIn(NamedGroup? named) =>
        named is { Settings.Length: > OwnerOffset } ? named.Settings.Span[OwnerOffset..] : default;

    internal static long MaxBytesOf(NamedGroup? named) =>
        named is not null && BinaryPrimitives.TryReadInt64LittleEndian(named.Settings.Span, out long bytes) ? bytes : 0;

    /// <summary>Completes once the database has its first state on this node, or is being dropped.</summary>
    internal Task OpenAsync() =>
        RunAsync(
            static database => database.Machine.State is not null,
            async database =>
            {
                if (host.Default.TimeZone is { } zone && zone.Name != SqlTimeZone.Utc.Name)
                {
                    await WriteAsync(database, SqlCommandCodec.Encode(zone, isFirst: true));
                }

                NamedGroup? named = host.Node.NamedGroups.Find(id);
                await WriteAsync(
                    database,
                    new DatabaseChange(OpeningOf(named), database.Name, MaxBytesOf(named)).Encode()
                );
            }
        );

    /// <summary>Completes once this node has applied the retirement.</summary>
    internal Task RetireAsync() =>
        RunAsync(
            static database => database.IsRetired,
            database => WriteAsync(database, new DatabaseChange(DatabaseChangeKind.Retire, database.Name).Encode())
        );

    /// <summary>Completes once this node has applied the end of a copy, which may be another node's change.</summary>
    /// <param name="kind"><see cref="DatabaseChangeKind.EndCopy"/> or its opposite.</param>
    /// <param name="maxBytes">The size limit of the finished copy.</param>
    internal Task EndCopyAsync(DatabaseChangeKind kind, long maxBytes = 0) =>
        RunAsync(
            static database => database.Machine.State is { IsCopying: false },
            database => WriteAsync(database, new DatabaseChange(kind, database.Name, maxBytes).Encode())
        );

    /// <summary>Applies a setting to a database that clients can't use yet.</summary>
    /// <exception cref="DatabaseException">The database has rejected the value.</exception>
    internal Task SetAsync(SettingValue value) =>
        RunAsync(
            static database => database.IsRetired,
            async database =>
            {
                try
                {
                    await WriteAsync(database, value.EncodeCommand());
                }
                catch (RejectedException refused) when (refused.Reason == RejectReason.Malformed)
                {
                    throw new DatabaseException(DatabaseError.CopyFailed, $"{value} can't be set: {refused.Message}");
                }
            }
        );

    private static DatabaseChangeKind OpeningOf(NamedGroup? named) =>
        CopyOwner.Of(named) is not null ? DatabaseChangeKind.OpenForCopy
        : named is { Settings.Length: > sizeof(long) } && named.Settings.Span[sizeof(long)] == 1
            ? DatabaseChangeKind.OpenForRestore
        : DatabaseChangeKind.Open;

    private Task RunAsync(Func<HostedDatabase, bool> isDone, Func<HostedDatabase, Task> write) =>
        attempts.RetryAsync(async () =>
        {
            if (Find() is not { } database || isDone(database))
            {
                return;
            }

            if (database.Machine.State is null)
            {
                await AgreeAsync(database);
            }

            if (!isDone(database))
            {
                await write(database);
            }
        });

    private HostedDatabase? Find() =>
        host.Find(id)
        ?? (
            host.Node.NamedGroups.IsDeleted(id)
                ? null
                : throw new RejectedException(RejectReason.NoLeader, "The database hasn't started on this node yet.")
        );

    // Every member has the default database's engine, whereas this node's own may be newer.
    private async Task AgreeAsync(HostedDatabase database)
    {
        await database.Group.WaitAsync(
            ReadConsistency.Linearizable,
            attempts.AtMost(WriteTimeout),
            attempts.Cancellation
        );
        if (!database.Machine.IsPastAgreement)
        {
            Fingerprint engine = host.Default.InForce
                ?? throw new RejectedException(RejectReason.ApplyHalted, "The default database can't be read.");
            await WriteAsync(database, SqlCommandCodec.EncodeSwitch(engine, onlyIfNew: true));
        }
    }

    private async Task WriteAsync(HostedDatabase database, byte[] command)
    {
        var options = new WriteOptions { Timeout = attempts.AtMost(WriteTimeout) };
        WriteResult written = await database.Group.WriteOwnedAsync(command, options, attempts.Cancellation);
        if (SqlWire.DecodeAnswer(written.Answer).Refusal is { } refusal)
        {
            throw new RejectedException(RejectReason.Malformed, refusal.Message);
        }

        await database.Group.WaitAsync(ReadConsistency.AtLeast(written.Index), attempts.Left, attempts.Cancellation);
    }
}
