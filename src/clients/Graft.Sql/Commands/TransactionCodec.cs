using System.Buffers.Binary;
using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Encodes and decodes <see cref="SqlCommandKind.Transaction"/> commands
/// (docs/internals/sql-format.md, <i>Commands</i>).
/// </summary>
internal static class TransactionCodec
{
    private const int DigestBytes = 16;
    private const int ForeignKeysOff = 1;
    private const int HasRecordedResults = 2;
    private const int IsCheap = 4;
    private const int HasUuidSeed = 8;
    private const int HasTimes = 16;

    private const int LevelMax = 15;

    // The smallest call: an empty body's length, a level, a count of ids and a digest.
    private const int CallBytesMin = 3 + DigestBytes;

    // The smallest IdRun: an empty table name's length, a rowid and a count.
    private const int RunBytesMin = 2 + sizeof(long);
    private const long UnitsMax = SqlRequest.StepBudgetMax / SqlFormat.StepsPerUnit;
    private static readonly long TimeMin = DateTimeOffset.MinValue.ToUnixTimeMilliseconds();
    private static readonly long TimeMax = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>Encodes the command that commits a transaction.</summary>
    internal static byte[] Encode(in TransactionHead head, IReadOnlyList<TransactionCall> calls)
    {
        using var writer = new SqlByteWriter();
        if (head.User is { } user)
        {
            SqlCommandCodec.WriteAs(writer, user);
        }

        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Transaction);
        bool hasRecordedResults = calls.Any(static call => !call.RecordedResults.IsEmpty);
        bool hasTimes = calls.Any(static call => call.Time is not null);
        writer.Write(
            (byte)(
                (head.ForeignKeysOff ? ForeignKeysOff : 0)
                | (hasRecordedResults ? HasRecordedResults : 0)
                | (head.IsCheap ? IsCheap : 0)
                | (head.Uuids?.Value is null ? 0 : HasUuidSeed)
                | (hasTimes ? HasTimes : 0)
            )
        );
        writer.WriteInt64(head.Time.ToUnixTimeMilliseconds());
        writer.WriteInt64(unchecked((long)head.Seed));
        writer.WriteNumber(WriteAllowance.Encode(Budget(head.StepBudget), head.TimeLimit) / SqlFormat.StepsPerUnit);
        if (head.Uuids?.Value is { } uuidSeed)
        {
            BinaryPrimitives.WriteUInt128LittleEndian(writer.Take(UuidSeed.Bytes), uuidSeed);
        }

        writer.WriteNumber(calls.Count);
        foreach (TransactionCall call in calls)
        {
            writer.WriteBlob(call.Body.Span);
            writer.Write((byte)call.Level);
            if (hasTimes)
            {
                CallTime time = call.Time ?? new CallTime(head.Time, TimeOrder.None);
                writer.WriteNumber(Math.Max(0, time.Milliseconds));
                writer.Write((byte)time.Order);
            }

            writer.WriteNumber(call.Ids.Runs.Count);
            foreach (IdRun run in call.Ids.Runs)
            {
                writer.WriteText(run.Table);
                writer.WriteInt64(run.First);
                writer.WriteNumber(run.Count);
            }

            if (hasRecordedResults)
            {
                writer.WriteBlob(call.RecordedResults.Span);
            }

            BinaryPrimitives.WriteUInt128LittleEndian(writer.Take(DigestBytes), call.Digest!.Value);
        }

        return writer.Written.ToArray();
    }

    /// <summary>Returns an upper bound on the bytes that a call adds to the command.</summary>
    internal static long SizeOf(TransactionCall call)
    {
        // The level, the time and its order, and the digest.
        const int FixedBytes = 1 + 7 + 1 + DigestBytes;
        long bytes =
            FixedBytes
            + SqlByteWriter.SizeOfBlob(call.Body.Length)
            + SqlByteWriter.SizeOfBlob(call.RecordedResults.Length)
            + SqlByteWriter.SizeOf(call.Ids.Runs.Count);
        for (int i = 0; i < call.Ids.Runs.Count; i++)
        {
            IdRun run = call.Ids.Runs[i];
            bytes += SqlByteWriter.SizeOfText(run.Table) + sizeof(long) + SqlByteWriter.SizeOf(run.Count);
        }

        return bytes;
    }

    /// <summary>
    /// Rounds a step budget to one that a command can encode: a multiple of 1,000, capped at the request maximum.
    /// </summary>
    internal static long Budget(long steps) => Units(steps) * SqlFormat.StepsPerUnit;

    /// <summary>Decodes a transaction command.</summary>
    /// <param name="body">The bytes after the command's kind.</param>
    /// <param name="head">The settings shared by all calls.</param>
    /// <param name="allowsRecordedResults">
    /// Whether calls may contain recorded function results (<c>SqlRules.TellsResults</c>).
    /// </param>
    /// <param name="allowsCheap">Whether the commit may be marked as cheap (<c>SqlRules.MarksCheapCommits</c>).</param>
    /// <param name="allowsUuids">Whether the commit may have a seed for UUIDs (<c>SqlRules.HasUuids</c>).</param>
    /// <param name="allowsTimes">Whether calls may have their own times (<c>SqlRules.OrdersTimes</c>).</param>
    /// <exception cref="SqlFormatException">The command or one of its calls is malformed.</exception>
    internal static TransactionCall[] Read(
        ReadOnlyMemory<byte> body,
        out TransactionHead head,
        bool allowsRecordedResults = true,
        bool allowsCheap = true,
        bool allowsUuids = true,
        bool allowsTimes = true
    )
    {
        int allowed =
            ForeignKeysOff
            | (allowsRecordedResults ? HasRecordedResults : 0)
            | (allowsCheap ? IsCheap : 0)
            | (allowsUuids ? HasUuidSeed : 0)
            | (allowsTimes ? HasTimes : 0);
        SqlByteReader reader = ReadHead(body, allowed, out head, out int flags);
        bool hasRecordedResults = (flags & HasRecordedResults) != 0;
        var calls = new TransactionCall[reader.ReadCount("a count of calls", CallBytesMin)];
        for (int i = 0; i < calls.Length; i++)
        {
            ReadOnlyMemory<byte> call = reader.ReadBlob("the length of a call");
            if (!call.IsEmpty)
            {
                SqlCommandCodec.ReadHead(call, out SqlItemReader items, takesDryRun: false);
                items.Validate();
            }

            calls[i] = new TransactionCall(call)
            {
                Level = (int)reader.ReadNumber("the level of a call", 0, LevelMax),
                Time = (flags & HasTimes) != 0 ? ReadTime(ref reader) : null,
                Ids = ReadIds(ref reader),
                RecordedResults = hasRecordedResults ? reader.ReadBlob("the length of what was told") : default,
                Digest = reader.ReadDigest("the digest of a call"),
            };
        }

        reader.ExpectEnd();
        return calls;
    }

    /// <summary>Reads the settings of a transaction, from its commit or from a <see cref="CommitHandle"/>.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static TransactionHead ReadHead(ReadOnlyMemory<byte> body)
    {
        const int All = ForeignKeysOff | HasRecordedResults | IsCheap | HasUuidSeed | HasTimes;
        ReadHead(CommitHandle.Unwrap(body), All, out TransactionHead head, out _);
        return head;
    }

    /// <summary>Returns the error for unknown flags. Clients compare the text, so it must not change.</summary>
    internal static string DescribeInvalidFlags(int flags) =>
        $"Expected the flags of a transaction, found 0x{flags:x2}.";

    private static CallTime ReadTime(ref SqlByteReader reader) =>
        new(
            reader.ReadNumber("the time of a call", 0, TimeMax),
            (TimeOrder)reader.ReadNumber("the order of a time", 0, (int)TimeOrder.Adjusted)
        );

    private static IdList ReadIds(ref SqlByteReader reader)
    {
        var runs = new IdRun[reader.ReadCount("a count of ids", RunBytesMin)];
        for (int i = 0; i < runs.Length; i++)
        {
            string table = reader.ReadText("the length of a table's name");
            long first = reader.ReadInt64("an id");
            if (first < 0)
            {
                throw new SqlFormatException(
                    string.Create(CultureInfo.InvariantCulture, $"Expected an id above zero, found {first}.")
                );
            }

            runs[i] = new IdRun(table, first, reader.ReadNumber("how many ids follow", 1, long.MaxValue - first));
        }

        return new IdList(runs);
    }

    private static SqlByteReader ReadHead(
        ReadOnlyMemory<byte> body,
        int allowed,
        out TransactionHead head,
        out int flags
    )
    {
        var reader = new SqlByteReader(body);
        flags = reader.ReadByte("the flags of a transaction");
        if ((flags & ~allowed) != 0)
        {
            throw new SqlFormatException(DescribeInvalidFlags(flags));
        }

        long time = reader.ReadInt64("the time of a transaction");
        if (time < TimeMin || time > TimeMax)
        {
            throw new SqlFormatException(
                string.Create(CultureInfo.InvariantCulture, $"Expected the time of a transaction, found {time}.")
            );
        }

        ulong seed = unchecked((ulong)reader.ReadInt64("the seed of a transaction"));

        // Requests for more time arrived in the same rule set as cheap commits.
        long unitsMax = UnitsMax + ((allowed & IsCheap) != 0 ? (long)WriteAllowance.TimeMax.TotalSeconds : 0);
        long steps = reader.ReadNumber("a step budget", 1, unitsMax) * SqlFormat.StepsPerUnit;
        head = new TransactionHead(
            DateTimeOffset.FromUnixTimeMilliseconds(time),
            seed,
            Budget(steps),
            (flags & ForeignKeysOff) != 0
        )
        {
            IsCheap = (flags & IsCheap) != 0,
            TimeLimit = WriteAllowance.TimeOf(steps),
            Uuids = (flags & HasUuidSeed) != 0 ? new UuidSeed(reader.ReadDigest("the seed of UUIDs")) : null,
        };
        return reader;
    }

    private static long Units(long steps) =>
        1 + ((Math.Clamp(steps, 1, SqlRequest.StepBudgetMax) - 1) / SqlFormat.StepsPerUnit);
}
