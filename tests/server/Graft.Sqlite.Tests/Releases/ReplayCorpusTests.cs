using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Applies the commands of the replay corpus, and compares the results with those that builds of the releases have
/// recorded. <c>tests/Releases/README.md</c> describes the files.
/// </summary>
public sealed class ReplayCorpusTests
{
    private const string Variable = "GRAFT_RECORD_CORPUS";
    private const string Commands = "commands.gz";
    private const int QuickScripts = 4;

    private static readonly string Root = Path.Join(SourceTree.Root, "tests", "Releases", "corpus");

    public static TheoryData<int> SetsWithStatements =>
        [.. RuleSets.All.Select(static rules => rules.Number).Where(static set => set <= RuleSets.Seventh.Number)];

    /// <summary>Every released set that allows effects, so that a freeze can't omit the recording.</summary>
    public static TheoryData<int> SetsWithEffects =>
        [
            .. RuleSets
                .All.Where(static rules => rules is { AllowsEffects: true, ReleasedAs: not null })
                .Select(static rules => rules.Number),
        ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Old logs and archives contain these commands, and each node computes their results again.</summary>
    [Theory]
    [MemberData(nameof(SetsWithStatements))]
    public async Task Statement_entries_replay_as_they_did_in_the_release(int set)
    {
        string[] differences = await CompareAsync(
            $"rules-{set}-statements.gz",
            () => OpenAsync(ReplicationMode.Statements, set),
            script => IsSampled(script, set)
        );

        Assert.True(differences.Length == 0, Summarize(differences));
    }

    /// <summary>An undo executes old commands again, and a leader executes new ones during an upgrade.</summary>
    [Theory]
    [MemberData(nameof(SetsWithEffects))]
    public async Task Commands_have_the_effects_that_they_had_in_the_release(int set)
    {
        string[] differences = await CompareAsync(
            $"rules-{set}-effects.gz",
            () => OpenAsync(ReplicationMode.Effects, set),
            script => IsSampled(script, set)
        );

        Assert.True(differences.Length == 0, Summarize(differences));
    }

    [Fact]
    public async Task The_comparison_detects_a_replay_under_other_rules()
    {
        string[] differences = await CompareAsync(
            "rules-2-statements.gz",
            () => OpenAsync(ReplicationMode.Statements, 3),
            static script => script < QuickScripts
        );

        Assert.NotEmpty(differences);
    }

    /// <summary>A step of the freeze in <c>RELEASING.md</c>.</summary>
    [Fact]
    public async Task The_newest_rule_set_is_recorded()
    {
        string version = Environment.GetEnvironmentVariable(Variable) ?? "";
        Assert.SkipWhen(version.Length == 0, $"{Variable} names no release.");
        string directory = Path.Join(Root, version);
        Assert.False(Directory.Exists(directory), $"{directory} exists, and a recording must not be replaced.");
        int set = RuleSets.Newest.Number;
        byte[][][] scripts = await DrawnCommands.DrawAsync();
        var results = new List<string[]>();
        foreach (byte[][] script in scripts)
        {
            results.Add(await DecidedCommands.DecideAsync(() => OpenAsync(ReplicationMode.Effects, set), script));
        }

        Directory.CreateDirectory(directory);
        await WriteAsync(
            Path.Join(directory, Commands),
            scripts.Select(static script => script.Select(static command => Convert.ToHexString(command)))
        );
        await WriteAsync(Path.Join(directory, $"rules-{set}-effects.gz"), results);

        Assert.Empty(
            await CompareAsync(
                $"rules-{set}-effects.gz",
                () => OpenAsync(ReplicationMode.Effects, set),
                static _ => true
            )
        );
    }

    // Four sets have effects, so --all runs every script under at least one set in each mode.
    private static bool IsSampled(int script, int set) =>
        TestTier.Size(quick: script < QuickScripts, all: (script + set) % 4 == 0, soak: true);

    private static Task<TestDatabase> OpenAsync(ReplicationMode mode, int set) =>
        TestDatabase.OpenAsync(mode, options => options with { Rules = RuleSets.All[set - 1] });

    private static string Summarize(string[] differences) =>
        $"{differences.Length} results differ from the release's:\n{string.Join('\n', differences.Take(10))}";

    // Returns the first difference of each script, because the later ones usually follow from it.
    private static async Task<string[]> CompareAsync(
        string recording,
        Func<Task<TestDatabase>> open,
        Func<int, bool> includes
    )
    {
        Assert.SkipUnless(
            SqliteLibrary.Load(null).Version == "3.53.4"
                && OperatingSystem.IsLinux()
                && RuntimeInformation.ProcessArchitecture == Architecture.X64,
            "The results depend on the SQLite library that the releases used."
        );
        string path = Assert.Single(Directory.GetFiles(Root, recording, SearchOption.AllDirectories));
        string[][] scripts = await ReadAsync(Path.Join(Path.GetDirectoryName(path), Commands));
        string[][] recorded = await ReadAsync(path);
        Assert.Equal(scripts.Select(static lines => lines.Length), recorded.Select(static lines => lines.Length));
        var differences = new List<string>();
        foreach ((int number, string[] script) in scripts.Index().Where(each => includes(each.Index)))
        {
            byte[][] commands = [.. script.Select(static line => Convert.FromHexString(line))];
            string[] now = await DecidedCommands.DecideAsync(open, commands);
            string[] then = recorded[number];
            int at = 0;
            while (at < commands.Length && (now[at] == then[at] || GeneratesUuids(commands[at], then[at])))
            {
                at++;
            }

            if (at < commands.Length)
            {
                differences.Add(
                    $"Script {number + 1}, command {at + 1}: {Encoding.UTF8.GetString(commands[at])}\n"
                        + $"  then: {then[at]}\n  now:  {now[at]}"
                );
            }
        }

        return [.. differences];
    }

    // UUIDs are random in every run, also in a release's. Where a UUID function fails, the error is compared.
    private static bool GeneratesUuids(byte[] command, string result) =>
        Encoding.UTF8.GetString(command).Contains("uuid", StringComparison.Ordinal)
        && !result.Contains("; error ", StringComparison.Ordinal);

    private static async Task<string[][]> ReadAsync(string path)
    {
        using var reader = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        string text = await reader.ReadToEndAsync(Token);
        return [.. text.TrimEnd('\n').Split("\n\n").Select(static script => script.Split('\n'))];
    }

    private static async Task WriteAsync(string path, IEnumerable<IEnumerable<string>> scripts)
    {
        string text = string.Join("\n\n", scripts.Select(static lines => string.Join('\n', lines))) + "\n";
        await using var file = new GZipStream(File.Create(path), CompressionLevel.SmallestSize);
        await file.WriteAsync(Encoding.ASCII.GetBytes(text), Token);
    }
}
