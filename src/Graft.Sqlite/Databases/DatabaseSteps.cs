using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The steps of a creation or a drop that write to the database's own log.</summary>
/// <remarks>Any node may run a step repeatedly. A step does nothing once the group is deleted.</remarks>
internal sealed class DatabaseSteps(DatabaseHost host, GroupId id, Attempts attempts)
{
    // Each attempt to retire a database stops the write that is running, but more long writes may be queued.
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Encodes the initial settings, which the registry keeps for the node that opens the database.</summary>
    internal static byte[] EncodeSettings(long maxBytes, bool isRestoring = false)
    {
        byte[] settings = new byte[sizeof(long) + 1];
        BinaryPrimitives.WriteInt64LittleEndian(settings, maxBytes);
        settings[^1] = isRestoring ? (byte)1 : (byte)0;
        return settings;
    }

    internal static long MaxBytesOf(NamedGroup? named) =>
        named is not null && BinaryPrimitives.TryReadInt64LittleEndian(named.Settings.Span, out long bytes) ? bytes : 0;

    /// <summary>Completes once the database is open on this node, unless it is being dropped.</summary>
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

    private static DatabaseChangeKind OpeningOf(NamedGroup? named) =>
        named is { Settings.Length: > sizeof(long) } && named.Settings.Span[sizeof(long)] == 1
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
