using System.Globalization;
using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Runs random scripts as the calls of transactions. Without concurrent writes each must commit, because a spurious
/// difference in results would make a transaction impossible to commit.
/// </summary>
/// <remarks><c>GRAFT_SQL_SCRIPTS</c> and <c>GRAFT_SQL_SEED</c> work as in <see cref="GeneratedScriptTests"/>.</remarks>
public class GeneratedTransactionTests : BothModesTests
{
    [Fact]
    [Trait("Tier", "All")]
    public async Task AnyTransactionCommitsWhereNothingHasChangedAsync()
    {
        ulong first = Number("GRAFT_SQL_SEED", 1);
        ulong count = Number("GRAFT_SQL_SCRIPTS", 15);
        int committed = 0;
        for (ulong seed = first; seed < first + count; seed++)
        {
            committed += await RunAsync(seed);
        }

        Assert.True(committed > 0, "No transaction was committed.");
    }

    private async Task<int> RunAsync(ulong seed)
    {
        var random = new SeededRandom(seed);
        SqlRequest[] script = new ScriptDraws(new SeededRandom(seed)).Script()[1..];
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await using TestDatabase other = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync($"{ScriptDraws.Schema}; CREATE TABLE apart(x)");
        await other.ExecuteAsync($"{ScriptDraws.Schema}; CREATE TABLE apart(x)");
        var ids = new GeneratedIds();
        var behind = new List<ReadOnlyMemory<byte>>();
        var answers = new List<ReadOnlyMemory<byte>>();
        int committed = 0;
        for (int at = 0; at < script.Length; )
        {
            int end = Math.Min(script.Length, at + random.Next(1, 6));
            using IdShare share = ids.Open(seed);
            using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
                head with
                {
                    Ids = share,
                }
            );
            var told = new List<string>();
            for (; at < end && transaction.Run.IsOpen; at++)
            {
                told.Add($"{Agreement.Describe(script[at])}\n{transaction.Execute(script[at])}");
            }

            // An unrelated write changes the page layout and the batch.
            ReadOnlyMemory<byte> apart = SqlWire.Encode(
                TestDatabase.Request("INSERT INTO apart VALUES (hex(randomblob(3000)))")
            );
            at = Math.Max(at, end);
            if (!transaction.Run.IsOpen || transaction.Run.WhyNotCommit() is not null)
            {
                continue;
            }

            ReadOnlyMemory<byte>[] commands = [apart, transaction.Run.Command(), apart];
            ReadOnlyMemory<byte>[] given = await database.ApplyCommandsAsync(commands);
            await database.CommitAsync();
            SqlAnswer answer = SqlWire.DecodeAnswer(given[1]);
            Assert.True(answer.Refusal is null, $"Seed {seed}: {answer.Refusal?.Message}\n{string.Join('\n', told)}");
            committed++;
            behind.AddRange(commands);
            answers.AddRange(given);
        }

        for (int at = 0; at < behind.Count; )
        {
            int end = Math.Min(behind.Count, at + random.Next(1, 8));
            ReadOnlyMemory<byte>[] given = await other.ApplyCommandsAsync([.. behind[at..end]]);
            await other.CommitAsync();
            Assert.Equal(
                answers[at..end].Select(static answer => Convert.ToHexString(answer.Span)),
                given.Select(static answer => Convert.ToHexString(answer.Span))
            );
            at = end;
        }

        Assert.Equal(await database.DigestAsync(), await other.DigestAsync());
        return committed;
    }

    private static ulong Number(string variable, ulong otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? ulong.Parse(text, CultureInfo.InvariantCulture)
            : otherwise;
}
