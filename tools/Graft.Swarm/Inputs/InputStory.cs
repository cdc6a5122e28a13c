using System.Text.RegularExpressions;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Runs a script on three nodes and on plain SQLite.</summary>
internal sealed partial class InputStory : IDisposable
{
    private const int BatchMax = 16;

    private readonly StoppedClock _clock = new();
    private readonly EffectsCluster _cluster;
    private PlainDatabase _plain;
    private string _lastAnswer = "";

    private InputStory()
    {
        _cluster = new EffectsCluster(_clock);
        _plain = new PlainDatabase(_clock);
    }

    /// <summary>A digest of all results.</summary>
    internal ulong Digest { get; private set; }

    private InputMachine First => _cluster.First;

    /// <summary>Runs a script.</summary>
    /// <param name="steps">The inputs.</param>
    /// <param name="refusals">Receives each rejection; null to ignore them.</param>
    /// <param name="digest">A digest of all results.</param>
    /// <returns>The index of the failing input and the failure message; null if the script passed.</returns>
    internal static (int At, string Message)? Run(
        IReadOnlyList<InputStep> steps,
        Action<string>? refusals,
        out ulong digest
    )
    {
        using var story = new InputStory();
        int at = 0;
#pragma warning disable CA1031 // Any exception is a finding.
        try
        {
            for (; at < steps.Count; at++)
            {
                story.Play(steps[at], refusals);
            }

            return null;
        }
        catch (PlainFault fault)
        {
            refusals?.Invoke($"(script stopped) {fault.Message}");
            return null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            string message = failure is InputFault ? failure.Message : $"unexpected exception: {failure}";
            string inputs = string.Join('\n', steps.Take(at + 1));
            if (KnownFaults.Find(message, inputs) is not { } known)
            {
                return (at, message);
            }

            refusals?.Invoke($"(known bug) {known}");
            return null;
        }
        finally
        {
            digest = story.Digest;
        }
#pragma warning restore CA1031
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _plain.Dispose();
    }

    private void Play(InputStep step, Action<string>? refusals)
    {
        _clock.Now = InputMachine.TimeOf(step.Number);
        switch (step.Kind)
        {
            case InputKind.Read:
                Read(step.Calls[0], refusals);
                break;
            case InputKind.Transaction:
                Transact(step, refusals);
                break;
            case InputKind.File:
                Load(step, refusals);
                break;
            default:
                Write(step, refusals);
                break;
        }

        if (step.EndsBatch || _cluster.Pending == BatchMax)
        {
            EndBatch(step);
        }
    }

    private void Read(SqlRequest request, Action<string>? refusals)
    {
        SqlAnswer answer = First.Ask(request);
        NoteRefusals(answer, refusals);

        // A reader has its own connection and uses SQLite's random generator, so skip connection-dependent queries.
        if (answer.Refusal is null && !request.Statements.Any(one => OfConnection().IsMatch(one.Sql + SchemaOf(one))))
        {
            ExpectAlike(request, answer.Results, _plain.Ask(request, answer.Results), hasRowIds: false);
        }
    }

    // The schema SQL that a statement may evaluate: the views, or every CHECK constraint if the statement checks all
    // rows.
    private string SchemaOf(SqlStatement statement)
    {
        string type = statement.Sql.Contains("_check", StringComparison.OrdinalIgnoreCase) ? "table" : "view";
        var schema = new SqlStatement($"SELECT group_concat(sql) FROM sqlite_master WHERE type='{type}'");
        return _plain.Ask(new([schema]), []) is [SqlRows rows] ? rows[0][0].ToString() : "";
    }

    private void Write(InputStep step, Action<string>? refusals)
    {
        Apply(step, SqlWire.Encode(step.Calls[0]), answer => CompareWithPlain(step, answer, refusals));
    }

    private void Apply(InputStep step, ReadOnlyMemory<byte> command, Action<SqlAnswer> judge)
    {
        bool isAlone = First.StandsAlone(command);
        if (isAlone && _cluster.Pending > 0)
        {
            EndBatch(step with { Restarts = false, Installs = false });
        }

        judge(SqlWire.DecodeAnswer(_cluster.Write(command, step.Number)));
        if (isAlone)
        {
            EndBatch(step);
        }
    }

    private void CompareWithPlain(InputStep step, SqlAnswer answer, Action<string>? refusals)
    {
        if (answer.Refusal is { } failed && _plain.WhyNotVacuum(step.Calls[0]) is { } why)
        {
            Expect(
                failed.Message.StartsWith(why, StringComparison.Ordinal),
                $"VACUUM failed with different errors. Expected: {why}. Actual: {failed}"
            );
            return;
        }

        bool hasRefused = NoteRefusals(answer, refusals);
        if (answer.Refusal is null)
        {
            List<SqlResult> plain = _plain.Run(step.Calls[0], InputMachine.SeedOf(step.Number), answer.Results);
            if (step.Calls[0].Statements.Any(static one => SeveralErrors().IsMatch(one.Sql)))
            {
                // Which of several errors is reported first depends on whether the connection has cached a view's
                // columns, and on whether SQLite treats all functions in VALUES as constant (sqlite3MultiValues in
                // insert.c).
                ForgiveMessages(answer.Results, plain);
            }

            ExpectAlike(step.Calls[0], answer.Results, plain, !hasRefused);
            Expect(_plain.Connection.IsAutocommit, "the request left its transaction open but wasn't rejected");
        }
    }

    // Whether a multi-row insert may skip a row after all ids were assigned up front. Graft leaves that id unused,
    // whereas SQLite assigns it to the next row (docs/internals/sqlite.md, A10).
    private bool MayLeaveGap(InputStep step)
    {
        string sql = string.Join(
            ' ',
            step.Calls.SelectMany(static call => call.Statements).Select(static one => one.Sql)
        );
        if (!sql.Contains("), (", StringComparison.Ordinal))
        {
            return false;
        }

        const string Schema = "SELECT group_concat(sql) FROM sqlite_master WHERE type IN ('table', 'trigger')";
        sql += _plain.Ask(RequestOf(Schema), []) is [SqlRows rows] ? rows[0][0].ToString() : "";
        string[] computedFirst = ["RETURNING", "TRIGGER", "SELECT"];
        return sql.Contains("IGNORE", StringComparison.OrdinalIgnoreCase)
            && Array.Exists(computedFirst, word => sql.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    private void Transact(InputStep step, Action<string>? refusals)
    {
        if (MayLeaveGap(step))
        {
            refusals?.Invoke("(skipped a transaction that may leave a gap in rowids)");
            return;
        }

        ulong seed = InputMachine.SeedOf(step.Number);
        var answers = new List<SqlAnswer>();
        byte[]? command;
        bool hasRefused = false;
        using (var open = new OpenInput(First.File(), _clock, seed))
        {
            for (int i = 0; i < step.Calls.Count && open.IsOpen; i++)
            {
                answers.Add(open.Call(step.Calls[i]));
                hasRefused |= NoteRefusals(answers[i], refusals);
            }

            command = step.RollsBack ? null : open.Command();
        }

        if (command is null)
        {
            ExpectAlike(step, answers, seed, hasRefused, isCommitted: false);
            return;
        }

        Apply(step, command, answer =>
        {
            Expect(
                answer.Refusal is null,
                $"a transaction failed to commit although no other was running: {answer.Refusal?.Message}"
            );
            ExpectAlike(step, answers, seed, hasRefused, isCommitted: true);
        });
    }

    private void ExpectAlike(InputStep step, List<SqlAnswer> answers, ulong seed, bool hasRefused, bool isCommitted)
    {
        SqlAnswer[] given = [.. answers.TakeWhile(static answer => answer.Refusal is null)];
        List<SqlResult>[] plain = _plain.RunOpen(step.Calls, seed, given, isCommitted);
        bool hasRowIds = !hasRefused;
        for (int i = 0; i < given.Length; i++)
        {
            // Graft rewrites INSERT statements in open transactions (docs/internals/sqlite.md, A10), so it may report a
            // different one of several errors.
            ForgiveMessages(given[i].Results, plain[i]);

            // Full-text indexes also set the last rowid when a later statement begins a savepoint.
            hasRowIds = hasRowIds && !MentionsVirtual(step.Calls[i]) && !given[i].Results.OfType<SqlFailure>().Any();
            ExpectAlike(step.Calls[i], given[i].Results, plain[i], hasRowIds);
        }
    }

    private void Load(InputStep step, Action<string>? refusals)
    {
        EndBatch(step with { Restarts = false, Installs = false });
        byte[] file = First.Convert(step.File, out string? refusal);
        if (refusal is not null)
        {
            refusals?.Invoke($"database load: {refusal.Split(':')[0]}");
            return;
        }

        // SQLite refuses to write to a file with a newer write version, and this comparison may write to the file.
        const int WriteVersion = 18;
        const byte Wal = 2;
        if (!step.File.Span.SequenceEqual(file) && step.File.Span[WriteVersion] <= Wal)
        {
            using var given = new PlainDatabase(_clock, step.File.ToArray());
            using var converted = new PlainDatabase(_clock, file);
            if (given.Digest() != converted.Digest())
            {
                // The node rebuilds full-text indexes that don't match their content.
                given.BuildIndexes();
                converted.BuildIndexes();
            }

            Expect(
                given.Digest() == converted.Digest(),
                "converting a database to 4 KiB pages changed its rows\n"
                    + Contents.Difference(
                        sql => given.Ask(RequestOf(sql), []),
                        sql => converted.Ask(RequestOf(sql), [])
                    )
            );
        }

        byte[][] commands = [.. InputMachine.CommandsOf(file)];
        for (int i = 0; i < commands.Length; i++)
        {
            bool isLast = i == commands.Length - 1;
            InputStep one = step with { Number = step.Number + (ulong)i, Restarts = false, Installs = false };
            Apply(one, commands[i], answer => JudgeLoad(file, answer, isLast, refusals));
        }
    }

    private void JudgeLoad(byte[] file, SqlAnswer answer, bool isLast, Action<string>? refusals)
    {
        string? why = answer.Refusal?.Message.Split(':')[0];
        Note(why ?? "");
        if (why is not null)
        {
            refusals?.Invoke($"database load: {why}");
        }
        else if (isLast)
        {
            refusals?.Invoke("(database load accepted)");
            _plain.Dispose();
            _plain = new PlainDatabase(_clock, file);
        }
    }

    private bool NoteRefusals(SqlAnswer answer, Action<string>? refusals)
    {
        bool hasRefused = false;
        foreach (SqlFailure failure in answer.Results.OfType<SqlFailure>().Append(answer.Refusal).OfType<SqlFailure>())
        {
            bool isKnown = KnownRefusals.Knows(failure);
            Expect(
                isKnown || failure != answer.Refusal,
                $"undocumented rejection that isn't in KnownRefusals: {failure.Code}: {failure.Message}"
            );
            hasRefused |= isKnown;
            if (isKnown)
            {
                refusals?.Invoke(KnownRefusals.NameOf(failure));
            }
        }

        Note(answer.Refusal?.Message ?? "");
        return hasRefused;
    }

    // SQLite doesn't define the last rowid after a write to a virtual table (docs/internals/sqlite.md, D10). A
    // statement that was rejected midway also leaves a last rowid that plain SQLite doesn't have.
    private void ExpectAlike(
        SqlRequest request,
        IReadOnlyList<SqlResult> results,
        List<SqlResult> plain,
        bool hasRowIds
    )
    {
        hasRowIds = hasRowIds && !MentionsVirtual(request);
        string given = AnswerText.Of(results, hasRowIds);
        string expected = AnswerText.Of(plain, hasRowIds);
        Note(given);
        Expect(
            given == expected,
            $"the result differs from plain SQLite's\n--- SQLite\n{expected}\n--- Graft\n{given}"
        );
    }

    /// <summary>Whether SQL names one of the virtual tables that scripts create.</summary>
    private static bool MentionsVirtual(string sql) => VirtualTables().IsMatch(sql);

    private static bool MentionsVirtual(SqlRequest request) =>
        request.Statements.Any(static one => MentionsVirtual(one.Sql));

    private void EndBatch(InputStep step)
    {
        if (_cluster.Pending == 0)
        {
            return;
        }

        _cluster.CatchUp(step);
        if (
            First.Digest() != _plain.Digest()
            && Contents.Difference(First.Ask, sql => _plain.Ask(RequestOf(sql), []), hasOwnPieces: true)
                is { } difference
        )
        {
            throw new InputFault(
                $"plain SQLite has different rows than the first node\n{difference}\n--- the last result\n{_lastAnswer}"
            );
        }
    }

    private static SqlRequest RequestOf(string sql) => new([new SqlStatement(sql)]);

    private static void ForgiveMessages(IReadOnlyList<SqlResult> results, List<SqlResult> plain)
    {
        for (int i = 0; i < Math.Min(results.Count, plain.Count); i++)
        {
            plain[i] =
                results[i] is SqlFailure { Message: not "not an error" } && plain[i] is SqlFailure
                    ? results[i]
                    : plain[i];
        }
    }

    [GeneratedRegex(
        @"\bv\d|\), \(",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex SeveralErrors();

    [GeneratedRegex(
        @"\b[fr][01]",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex VirtualTables();

    [GeneratedRegex(
        "random|changes|last_insert_rowid|locale",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex OfConnection();

    private void Note(string answer)
    {
        _lastAnswer = answer;
        Digest = unchecked((Digest * 0x100000001B3) ^ Crc32C.Of(System.Text.Encoding.UTF8.GetBytes(answer)));
    }

    private static void Expect(bool condition, string message)
    {
        if (!condition)
        {
            throw new InputFault(message);
        }
    }
}
