using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Stores the parts of large commands until they are complete. Several commands may be in progress at once. As in
/// <see cref="UploadAssembler"/>, the parts are stored in the batch's transaction.
/// </summary>
internal sealed class ChunkedCommandAssembler(WriterSession session)
{
    private const string SettingPrefix = "parts ";
    private const long LifetimeSeconds = 600;

    // Parts are stored in the upload table at negative offsets: -(log index of the command * PartsPerCommand) + part
    // number.
    private const long PartsPerCommand = 1 << 16;
    private const string PartsOfCommand = "FROM _graft_load WHERE offset BETWEEN ?1 AND ?2";

    /// <summary>Returns whether a database has incomplete commands.</summary>
    internal static bool HasAny(SqliteConnection connection) =>
        connection.Scalar($"SELECT 1 FROM _graft_setting WHERE name GLOB '{SettingPrefix}*'") is not null;

    /// <summary>Lists a database's incomplete commands, each with the number of parts that have arrived.</summary>
    internal static List<(LogIndex Begin, long Parts)> List(SqliteConnection connection)
    {
        List<(LogIndex, long)> commands = [];
        using SqliteStatement count = connection.Prepare($"SELECT count(*) {PartsOfCommand}");
        foreach (long logIndex in ReadIndexes(connection))
        {
            BindOffsetRange(count, logIndex);
            commands.Add((new LogIndex((ulong)logIndex), count.StepOrThrow() ? count.Integer(0) : 0));
            count.Reset();
        }

        return commands;
    }

    /// <summary>Registers a command that will arrive in parts.</summary>
    /// <returns>The reason for rejecting the command; null if it is accepted.</returns>
    internal string? Begin(int size, string? user, in AppliedAt at)
    {
        if (at.Index.Value > long.MaxValue / PartsPerCommand)
        {
            return session.Errors.LogIndexTooLarge;
        }

        (long total, long own) = (size, size);
        foreach (long logIndex in ReadIndexes(session.Connection))
        {
            (long announced, long expiry, string other) = Read(logIndex)!.Value;
            long now = at.Time.ToUnixTimeSeconds();

            // An expiry more than one lifetime ahead means that the command was announced before the clock was set
            // back.
            if (expiry < now || expiry > now + LifetimeSeconds)
            {
                Forget(logIndex);
            }
            else
            {
                total += announced;
                own += other == (user ?? "") ? announced : 0;
            }
        }

        if (total > CommandParts.TotalBytesMax || (user is not null && own > CommandParts.TotalBytesMax / 4))
        {
            return session.Errors.TooManyLargeRequests;
        }

        session.SetSetting(
            NameOf((long)at.Index.Value),
            string.Create(
                CultureInfo.InvariantCulture,
                $"{size} {at.Time.ToUnixTimeSeconds() + LifetimeSeconds} {user}"
            )
        );
        return null;
    }

    /// <summary>Stores a part. Repeating a part has no effect.</summary>
    /// <returns>The reason for rejecting the part; null if it is accepted.</returns>
    internal string? Add(long logIndex, int number, ReadOnlySpan<byte> bytes, string? user)
    {
        if (Read(logIndex) is not { } announced || announced.User != (user ?? ""))
        {
            return session.Errors.PartsDiscarded;
        }

        if (bytes.Length != Math.Min(CommandParts.PartBytes, announced.Size - ((long)number * CommandParts.PartBytes)))
        {
            return session.Errors.WrongPartLength;
        }

        session.AddPiece(OffsetOf(logIndex) + number, bytes);
        return null;
    }

    /// <summary>Assembles a command from its parts.</summary>
    /// <returns>The reason the command cannot be assembled; null on success.</returns>
    internal string? Assemble(long logIndex, string? user, out byte[] command)
    {
        command = [];
        if (Read(logIndex) is not { } announced || announced.User != (user ?? ""))
        {
            return session.Errors.PartsDiscarded;
        }

        // Each part's length was validated, so none is missing if the total matches. Check that first, so that a mere
        // announcement allocates no memory.
        using (
            SqliteStatement sum = session.Connection.Prepare($"SELECT coalesce(sum(length(bytes)), 0) {PartsOfCommand}")
        )
        {
            BindOffsetRange(sum, logIndex);
            long sent = sum.StepOrThrow() ? sum.Integer(0) : 0;
            if (sent != announced.Size)
            {
                return session.Errors.RequestIncomplete(sent, announced.Size);
            }
        }

        command = HeapLimit.Allocate((int)announced.Size);
        int arrived = 0;
        using SqliteStatement parts = session.Connection.Prepare($"SELECT bytes {PartsOfCommand} ORDER BY offset");
        BindOffsetRange(parts, logIndex);
        while (parts.StepOrThrow())
        {
            ReadOnlySpan<byte> bytes = parts.Bytes(0);
            bytes.CopyTo(command.AsSpan(arrived));
            arrived += bytes.Length;
        }

        return null;
    }

    /// <summary>Deletes a command's parts, if there are any.</summary>
    internal void Discard(long logIndex)
    {
        if (Read(logIndex) is not null)
        {
            Forget(logIndex);
        }
    }

    internal void Forget(long logIndex)
    {
        session.Connection.Execute(
            string.Create(
                CultureInfo.InvariantCulture,
                $"DELETE FROM _graft_load WHERE offset BETWEEN {OffsetOf(logIndex)} AND "
                    + $"{OffsetOf(logIndex) + PartsPerCommand - 1}"
            )
        );
        session.DeleteSetting(NameOf(logIndex));
    }

    private static IEnumerable<long> ReadIndexes(SqliteConnection connection) =>
        TableShape
            .Column(connection, $"SELECT name FROM _graft_setting WHERE name LIKE '{SettingPrefix}%' ORDER BY name")
            .Select(static name => long.Parse(name.AsSpan(SettingPrefix.Length), CultureInfo.InvariantCulture));

    private static void BindOffsetRange(SqliteStatement parts, long logIndex)
    {
        parts.BindInteger(1, OffsetOf(logIndex));
        parts.BindInteger(2, OffsetOf(logIndex) + PartsPerCommand - 1);
    }

    private static string NameOf(long logIndex) =>
        string.Create(CultureInfo.InvariantCulture, $"{SettingPrefix}{logIndex}");

    private static long OffsetOf(long logIndex) => -logIndex * PartsPerCommand;

    private (long Size, long Expiry, string User)? Read(long logIndex) =>
        logIndex <= long.MaxValue / PartsPerCommand
        && session.Setting(NameOf(logIndex))?.Split(' ', 3) is [var size, var expiry, var user]
            ? (long.Parse(size, CultureInfo.InvariantCulture), long.Parse(expiry, CultureInfo.InvariantCulture), user)
            : null;
}
