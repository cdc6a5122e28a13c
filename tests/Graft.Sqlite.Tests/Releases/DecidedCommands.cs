using System.Globalization;
using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Runs stored commands with a released SQL rule set and records their results. This file is also compiled with the
/// sources of a released commit, so it uses only members that both versions have.
/// </summary>
public sealed class DecidedCommands
{
    private const string Variable = "GRAFT_DECIDED_COMMANDS";

    /// <summary>
    /// Reads a file with a command in each line, in hexadecimal; an empty line begins with a new database. Writes a
    /// line for each into a file of the same name that ends in <c>.decided</c>.
    /// </summary>
    [Fact]
    public async Task Commands_of_a_file_are_decided()
    {
        string path = Environment.GetEnvironmentVariable(Variable) ?? "";
        Assert.SkipWhen(path.Length == 0, $"{Variable} names no file. ReleasedNodesTests sets it.");
        CancellationToken cancellation = TestContext.Current.CancellationToken;

        // The released build runs first and records its newest rule set for the current build.
        string rulesFile = Path.Join(Path.GetDirectoryName(path), "rule-set");
        if (!File.Exists(rulesFile))
        {
            string newest = RuleSets.Newest.Number.ToString(CultureInfo.InvariantCulture);
            await File.WriteAllTextAsync(rulesFile, newest, cancellation);
        }

        int number = int.Parse(await File.ReadAllTextAsync(rulesFile, cancellation), CultureInfo.InvariantCulture);
        SqlRules rules = RuleSets.All.Single(each => each.Number == number);
        TestDatabase? database = null;
        await using StreamWriter decided = File.CreateText(path + ".decided");
        foreach (string line in await File.ReadAllLinesAsync(path, cancellation))
        {
            if (line.Length > 0 && database is not null)
            {
                string answer = await DecideAsync(database, Convert.FromHexString(line));
                await decided.WriteLineAsync(answer.AsMemory(), cancellation);
                if (!answer.StartsWith("halts", StringComparison.Ordinal))
                {
                    continue;
                }
            }

            if (database is not null)
            {
                await database.DisposeAsync();
            }

            database = await TestDatabase.OpenAsync(options => options with { Rules = rules });
        }

        await database!.DisposeAsync();
    }

    // Words of messages may change between releases. All else may not: codes, rows, steps, and what is stored.
    private static async Task<string> DecideAsync(TestDatabase database, byte[] command)
    {
        try
        {
            SqlAnswer answer = SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command))[0]);
            await database.CommitAsync();
            var text = new StringBuilder();
            text.Append(CultureInfo.InvariantCulture, $"{answer.Steps} steps; {await database.DigestAsync():x32}; ");
            text.Append(CultureInfo.InvariantCulture, $"refused {answer.Refusal?.Code ?? 0}; ");
            foreach (SqlResult result in answer.Results)
            {
                string said = result is SqlFailure failure
                    ? string.Create(CultureInfo.InvariantCulture, $"error {failure.Code}")
                    : TestDatabase.Text(result);
                text.Append(said.ReplaceLineEndings(" / ")).Append("; ");
            }

            return text.ToString();
        }
        catch (ApplyHaltedException halted)
        {
            return $"halts: {halted.Message.ReplaceLineEndings(" ")}";
        }
    }
}
