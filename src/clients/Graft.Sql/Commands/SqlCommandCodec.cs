using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Encodes and decodes commands (docs/internals/sql-format.md, <i>Commands</i>).</summary>
internal static class SqlCommandCodec
{
    /// <summary>
    /// The start of the error message for an unknown command kind. The text is a replicated result of released SQL rule
    /// sets and must not change.
    /// </summary>
    private const string UnknownKind = "Expected a command of a kind";

    private const long UnitsMax = long.MaxValue / SqlFormat.StepsPerUnit;

    /// <summary>
    /// Encodes a request as a statements command, or as <see cref="SqlCommandKind.Vacuum"/> if the only statement is
    /// <c>VACUUM</c>.
    /// </summary>
    internal static byte[] Encode(SqlRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        SqlFormat.CheckAtLeast(request.StepBudget, SqlFormat.StepsPerUnit);
        SqlFormat.CheckAtLeast(request.AnswerBytesMax, SqlFormat.AnswerBytesMin);
        bool isVacuum = request is { IsDryRun: false, Statements: [{ Parameters.Count: 0, IsVacuum: true }] };
        long units = UnitsOf(request.StepBudget, request.TimeLimit);
        int size =
            (request.User is null ? 0 : 2 + SqlByteWriter.SizeOfText(request.User))
            + (isVacuum ? 2 : 2 + SizeOfHead(units, request.AnswerBytesMax));
        size = isVacuum
            ? size
            : checked(size + SqlItems.SizeOf(request.Statements, request.ExpectsRowCounts, request.Connection));

        // The array is sized exactly, so the command isn't copied again before it reaches the log.
        using var writer = new SqlByteWriter(size);
        if (request.User is { } user)
        {
            WriteAs(writer, user);
        }

        writer.Write(SqlFormat.Version);
        if (isVacuum)
        {
            writer.Write((byte)SqlCommandKind.Vacuum);
            return writer.TakeArray();
        }

        writer.Write((byte)SqlCommandKind.Statements);
        WriteHead(writer, FlagsOf(request), units, request.AnswerBytesMax);
        SqlItems.Write(writer, request.Statements, request.ExpectsRowCounts, request.Connection);
        return writer.TakeArray();
    }

    /// <summary>Creates a transaction's call from the output of <see cref="SqlItems.Write"/>.</summary>
    private static byte[] EncodeCall(byte flags, int answerBytesMax, ReadOnlySpan<byte> items)
    {
        using var writer = new SqlByteWriter(checked(SizeOfHead(units: 1, answerBytesMax) + items.Length));
        WriteHead(writer, flags, units: 1, answerBytesMax);
        items.CopyTo(writer.Take(items.Length));
        return writer.TakeArray();
    }

    /// <summary>Converts a command to a transaction's call, without decoding its statements.</summary>
    /// <returns>The call, and the command's <see cref="SqlRequest.TimeLimit"/>.</returns>
    /// <exception cref="SqlFormatException">The command is malformed, or contains no statements.</exception>
    internal static (byte[] Call, TimeSpan TimeLimit) ToCall(ReadOnlyMemory<byte> command, int answerBytesMax)
    {
        switch (ReadOwnKind(command, out ReadOnlyMemory<byte> body))
        {
            case SqlCommandKind.Statements:
                SqlCommandHead head = ReadHead(body, out SqlItemReader items);
                items.Validate();
                _ = ConnectionParameter.Read(items);
                var reader = new SqlByteReader(body);
                byte flags = reader.ReadByte("the flags of a command");
                reader.ReadNumber("a step budget", 0, long.MaxValue);
                reader.ReadNumber("a limit for the answer", 0, long.MaxValue);
                return (EncodeCall(flags, answerBytesMax, reader.Rest.Span), head.TimeLimit);
            case SqlCommandKind.Vacuum:
                return (EncodeCall(new([new SqlStatement("VACUUM")]) { AnswerBytesMax = answerBytesMax }), default);
            default:
                throw new SqlFormatException("Expected statements for a transaction.");
        }
    }

    /// <summary>Encodes one call of an interactive transaction (<c>TransactionRun.Call</c>).</summary>
    /// <remarks><see cref="SqlRequest.User"/> is omitted, because the transaction's permissions apply.</remarks>
    internal static byte[] EncodeCall(SqlRequest request)
    {
        SqlFormat.CheckAtLeast(request.AnswerBytesMax, SqlFormat.AnswerBytesMin);
        using var writer = new SqlByteWriter();
        WriteHead(writer, FlagsOf(request), units: 1, request.AnswerBytesMax);
        SqlItems.Write(writer, request.Statements, request.ExpectsRowCounts, request.Connection);
        return writer.Written.ToArray();
    }

    /// <summary>Encodes a command that changes accounts.</summary>
    internal static byte[] Encode(AccountChange change)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Accounts);
        AccountCodec.Write(writer, change);
        return writer.Written.ToArray();
    }

    /// <summary>Encodes a command that sets the cluster's time zone.</summary>
    /// <param name="zone">The new time zone.</param>
    /// <param name="isFirst">Whether to apply the command only if the cluster has no time zone yet.</param>
    internal static byte[] Encode(SqlTimeZone zone, bool isFirst)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.TimeZone);
        writer.Write(isFirst ? (byte)1 : (byte)0);
        writer.WriteText(zone.ToText());
        return writer.Written.ToArray();
    }

    /// <summary>Decodes a <see cref="SqlCommandKind.TimeZone"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static SqlTimeZone ReadTimeZone(ReadOnlyMemory<byte> body, out bool isFirst)
    {
        var reader = new SqlByteReader(body);
        isFirst = reader.ReadNumber("whether a time zone is the first", 0, 1) == 1;
        SqlTimeZone zone = SqlTimeZone.Parse(reader.ReadText("the length of a time zone"));
        reader.ExpectEnd();
        return zone;
    }

    /// <summary>Reads the value of a <see cref="SqlCommandKind.DropTableCascade"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static bool ReadDropTableCascade(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        bool isOn = reader.ReadNumber("the value of drop-table-cascade", 0, 1) == 1;
        reader.ExpectEnd();
        return isOn;
    }

    /// <summary>Writes the prefix that makes a command run with an account's permissions.</summary>
    internal static void WriteAs(SqlByteWriter writer, string user)
    {
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.As);
        writer.WriteText(user);
    }

    /// <summary>Splits a <see cref="SqlCommandKind.As"/> command into the user and the inner command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static string ReadAs(ReadOnlyMemory<byte> body, out ReadOnlyMemory<byte> command)
    {
        var reader = new SqlByteReader(body);
        string user = reader.ReadText("the length of a name");
        command = body[^reader.Remaining..];
        return user;
    }

    /// <summary>Encodes a command that proposes the cluster's SQL engine.</summary>
    internal static byte[] Encode(Fingerprint fingerprint) =>
        Encode(SqlCommandKind.Agree, static _ => { }, fingerprint);

    /// <summary>Encodes a command that announces the engine a node was started with.</summary>
    internal static byte[] EncodeOffer(NodeId node, Fingerprint offered) =>
        Encode(SqlCommandKind.Offer, writer => writer.WriteInt64(unchecked((long)node.Value)), offered);

    /// <summary>Encodes a command that switches the cluster to another engine.</summary>
    /// <param name="inForce">
    /// The fingerprint of the current engine. If the engine has changed by the time the command is applied, the command
    /// has no effect.
    /// </param>
    /// <param name="next">The new engine.</param>
    internal static byte[] EncodeRenewal(string inForce, Fingerprint next) =>
        Encode(SqlCommandKind.Renew, writer => writer.WriteText(inForce), next);

    /// <summary>Encodes a command that switches the cluster to effects replication.</summary>
    /// <param name="proposed">The engine to agree on, if the cluster has no engine yet.</param>
    /// <param name="onlyIfNew">Whether to reject the command if the cluster already has an engine.</param>
    internal static byte[] EncodeSwitch(Fingerprint proposed, bool onlyIfNew = false) =>
        Encode(SqlCommandKind.Switch, writer => writer.WriteNumber(onlyIfNew ? 1 : 0), proposed);

    /// <summary>Decodes a <see cref="SqlCommandKind.Switch"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static Fingerprint ReadSwitch(ReadOnlyMemory<byte> body, out bool onlyIfNew)
    {
        var reader = new SqlByteReader(body);
        onlyIfNew = reader.ReadNumber("whether the switch is only for a new cluster", 0, 1) == 1;
        return Checked(ReadFingerprint(reader));
    }

    /// <summary>Decodes a <see cref="SqlCommandKind.Agree"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static Fingerprint ReadFingerprint(ReadOnlyMemory<byte> body) => ReadFingerprint(new SqlByteReader(body));

    /// <summary>Decodes a <see cref="SqlCommandKind.Offer"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static Fingerprint ReadOffer(ReadOnlyMemory<byte> body, out NodeId node)
    {
        var reader = new SqlByteReader(body);
        node = new NodeId(unchecked((ulong)reader.ReadInt64("the id of a node")));
        return Checked(ReadFingerprint(reader));
    }

    /// <summary>Decodes a <see cref="SqlCommandKind.Renew"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static Fingerprint ReadRenewal(ReadOnlyMemory<byte> body, out string inForce)
    {
        var reader = new SqlByteReader(body);
        inForce = reader.ReadText("the length of a fingerprint");
        return Checked(ReadFingerprint(reader));
    }

    /// <summary>Reads a command's kind and body.</summary>
    /// <exception cref="SqlFormatException">
    /// The command is malformed, or has an unknown version or kind. <see cref="SqlFormatException.IsUnknown"/> is set
    /// only for an unknown version or kind.
    /// </exception>
    /// <param name="command">The command.</param>
    /// <param name="body">The bytes after the kind.</param>
    /// <param name="last">The highest supported kind.</param>
    internal static SqlCommandKind ReadKind(
        ReadOnlyMemory<byte> command,
        out ReadOnlyMemory<byte> body,
        SqlCommandKind last = SqlCommandKind.Database
    )
    {
        var reader = new SqlByteReader(command);
        byte kind = reader.ReadVersionAndKind("a command");
        if (kind < (byte)SqlCommandKind.Statements || kind > (byte)last)
        {
            throw new SqlFormatException(
                $"{UnknownKind} from {(byte)SqlCommandKind.Statements} to {(byte)last}, " + $"found kind {kind}.",
                isUnknown: true
            );
        }

        body = command[^reader.Remaining..];
        if (kind is (byte)SqlCommandKind.Vacuum or (byte)SqlCommandKind.Optimize)
        {
            reader.ExpectEnd();
        }

        return (SqlCommandKind)kind;
    }

    /// <summary>
    /// Returns the kind that follows the sender prefix, without validating the command; zero if there is no kind.
    /// </summary>
    internal static SqlCommandKind PeekKind(ReadOnlyMemory<byte> command) =>
        CommandSender.Strip(command).Span is [SqlFormat.Version, var kind, ..] ? (SqlCommandKind)kind : default;

    /// <summary>Like <see cref="PeekKind"/>, but unwraps a <see cref="SqlCommandKind.As"/> command.</summary>
    internal static SqlCommandKind PeekOwnKind(ReadOnlyMemory<byte> command)
    {
        try
        {
            return PeekKind(command) is not SqlCommandKind.As and var kind ? kind : ReadOwnKind(command, out _);
        }
        catch (SqlFormatException)
        {
            return default;
        }
    }

    /// <summary>Reads a command's kind and body, unwrapping a <see cref="SqlCommandKind.As"/> command.</summary>
    /// <inheritdoc cref="ReadKind" path="/exception"/>
    internal static SqlCommandKind ReadOwnKind(ReadOnlyMemory<byte> command, out ReadOnlyMemory<byte> body)
    {
        SqlCommandKind kind = ReadKind(CommandSender.Strip(command), out body);
        if (kind == SqlCommandKind.As)
        {
            ReadAs(body, out ReadOnlyMemory<byte> inner);
            kind = ReadKind(inner, out body);
        }

        return kind;
    }

    /// <summary>Reads the header of a <see cref="SqlCommandKind.Statements"/> command.</summary>
    /// <param name="body">The body from <see cref="ReadKind"/>.</param>
    /// <param name="items">A reader for the command's items, which references the body.</param>
    /// <param name="answerBytesMax">A cap on the result size limit in the command.</param>
    /// <param name="takesRowCounts">
    /// Whether items may specify expected row counts. If false, a command with expected row counts is malformed.
    /// </param>
    /// <param name="takesDryRun">Whether the command may be a dry run. If false, a dry run is malformed.</param>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static SqlCommandHead ReadHead(
        ReadOnlyMemory<byte> body,
        out SqlItemReader items,
        int answerBytesMax = SqlFormat.CommandAnswerBytesMax,
        bool takesRowCounts = true,
        bool takesDryRun = true
    )
    {
        var reader = new SqlByteReader(body);
        int flags = reader.ReadByte("the flags of a command");
        bool hasRowCounts = takesRowCounts && (flags & SqlFormat.ExpectsRowCounts) != 0;
        int others = hasRowCounts ? flags & ~SqlFormat.ExpectsRowCounts : flags;
        if ((others & ~(SqlFormat.AllOrNothing | SqlFormat.BindStrictly | (takesDryRun ? SqlFormat.DryRun : 0))) != 0)
        {
            throw new SqlFormatException($"Expected the flags of a command, found 0x{flags:x2}.");
        }

        long units = reader.ReadNumber("a step budget", 1, UnitsMax);
        long bytes = reader.ReadNumber("a limit for the answer", SqlFormat.AnswerBytesMin, int.MaxValue);
        items = new SqlItemReader(reader, hasRowCounts);
        return new SqlCommandHead(
            hasRowCounts || (flags & SqlFormat.AllOrNothing) != 0,
            (flags & SqlFormat.BindStrictly) != 0,
            Math.Min(units * SqlFormat.StepsPerUnit, SqlRequest.StepBudgetMax),
            (int)Math.Min(bytes, answerBytesMax)
        )
        {
            ExpectsRowCounts = hasRowCounts,
            IsDryRun = (flags & SqlFormat.DryRun) != 0,
            TimeLimit = WriteAllowance.TimeOf(units * SqlFormat.StepsPerUnit),
        };
    }

    /// <summary>
    /// Reconstructs the request that a command was encoded from, for display. Returns null for kinds other than
    /// statements and vacuum.
    /// </summary>
    /// <exception cref="SqlFormatException">The command is malformed or unknown.</exception>
    internal static SqlRequest? Decode(ReadOnlyMemory<byte> command)
    {
        switch (ReadKind(CommandSender.Strip(command), out ReadOnlyMemory<byte> body))
        {
            case SqlCommandKind.Statements:
                SqlCommandHead head = ReadHead(body, out SqlItemReader items);
                ConnectionState? connection = ConnectionParameter.Read(items);
                return new SqlRequest(SqlItems.Read(ref items))
                {
                    AllOrNothing = head.AllOrNothing,
                    BindStrictly = head.BindStrictly,
                    IsDryRun = head.IsDryRun,
                    StepBudget = head.StepBudget,
                    TimeLimit = head.TimeLimit,
                    AnswerBytesMax = head.AnswerBytesMax,
                    Connection = connection,
                };
            case SqlCommandKind.Vacuum:
                return new SqlRequest([new SqlStatement("VACUUM")]);
            case SqlCommandKind.As:
                string user = ReadAs(body, out ReadOnlyMemory<byte> inner);
                return ReadKind(inner, out _) == SqlCommandKind.Statements ? Decode(inner)! with { User = user } : null;
            default:
                return null;
        }
    }

    /// <summary>
    /// Whether a command must be applied in its own transaction. Accepts any input, and the result depends only on the
    /// bytes.
    /// </summary>
    /// <remarks>
    /// <c>ROLLBACK</c> and <c>OR ROLLBACK</c> would undo the whole batch, which costs more than a commit. The word is
    /// matched in the raw text, so a false positive in a name or literal costs one extra commit.
    /// </remarks>
    /// <param name="command">The encoded command.</param>
    /// <param name="isolatesSchemaChanges">
    /// Whether a command also stands alone if it may contain <c>ALTER TABLE</c> or <c>CREATE INDEX</c>.
    /// </param>
    internal static bool StandsAlone(ReadOnlyMemory<byte> command, bool isolatesSchemaChanges = false)
    {
        bool mayRollBack = true;
        if (isolatesSchemaChanges && SqlText.MayAlterTableOrCreateIndex(command.Span, out mayRollBack))
        {
            return true;
        }

        try
        {
            SqlCommandKind kind = ReadKind(CommandSender.Strip(command), out ReadOnlyMemory<byte> body);
            if (kind == SqlCommandKind.As)
            {
                // Unwrap only one level, as the apply path does. Recursing through all the levels that fit in a command
                // could overflow the stack.
                ReadAs(body, out ReadOnlyMemory<byte> inner);
                kind = ReadKind(inner, out body);
                if (kind is not (SqlCommandKind.Statements or SqlCommandKind.Transaction))
                {
                    return CommandParts.Are(kind);
                }
            }

            return kind switch
            {
                SqlCommandKind.Statements => mayRollBack && ContainsRollback(body),
                SqlCommandKind.Transaction => mayRollBack
                    && TransactionCodec.Read(body, out _).Any(static call => ContainsRollback(call.Body)),
                _ => true,
            };
        }
        catch (SqlFormatException)
        {
            // A malformed command changes nothing, so it can share a transaction.
            return false;
        }
    }

    private static long UnitsOf(long stepBudget, TimeSpan timeLimit) =>
        1 + ((WriteAllowance.Encode(stepBudget, timeLimit) - 1) / SqlFormat.StepsPerUnit);

    private static int SizeOfHead(long units, int answerBytesMax) =>
        1 + SqlByteWriter.SizeOf(units) + SqlByteWriter.SizeOf(answerBytesMax);

    private static void WriteHead(SqlByteWriter writer, byte flags, long units, int answerBytesMax)
    {
        writer.Write(flags);
        writer.WriteNumber(units);
        writer.WriteNumber(answerBytesMax);
    }

    private static byte FlagsOf(SqlRequest request) =>
        (byte)(
            (request.AllOrNothing ? SqlFormat.AllOrNothing : 0)
            | (request.BindStrictly ? SqlFormat.BindStrictly : 0)
            | (request.ExpectsRowCounts ? SqlFormat.ExpectsRowCounts : 0)
            | (request.IsDryRun ? SqlFormat.DryRun : 0)
        );

    private static bool ContainsRollback(ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty)
        {
            return false;
        }

        ReadHead(body, out SqlItemReader items);
        while (items.ReadItem())
        {
            if (SqlText.ContainsRollback(items.Sql.Span))
            {
                return true;
            }
        }

        return false;
    }

    private static byte[] Encode(SqlCommandKind kind, Action<SqlByteWriter> writeFirst, Fingerprint fingerprint)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)kind);
        writeFirst(writer);
        writer.WriteText(fingerprint.Value);
        writer.WriteText(fingerprint.Description);
        return writer.Written.ToArray();
    }

    private static Fingerprint ReadFingerprint(SqlByteReader reader)
    {
        var fingerprint = new Fingerprint(
            reader.ReadText("the length of a fingerprint"),
            reader.ReadText("the length of a description")
        );
        reader.ExpectEnd();
        return fingerprint;
    }

    private static Fingerprint Checked(Fingerprint fingerprint) =>
        Fingerprint.IsValue(fingerprint.Value)
            ? fingerprint
            : throw new SqlFormatException(
                $"Expected a fingerprint of 32 hexadecimal digits, found '{fingerprint.Value}'."
            );
}
