using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>The features, random numbers, files and history of one seed of <see cref="CombinedTests"/>.</summary>
internal sealed class CombinedRun : IDisposable
{
    private readonly ScratchDirectory _scratch = new();
    private readonly ConcurrentQueue<string> _history = [];
    private readonly HashSet<Feature> _features;
    private int _numbers;

    internal CombinedRun(int seed)
    {
        Random = new SeededRandom((ulong)seed);
        _features = [.. Enum.GetValues<Feature>().Where(_ => Random.Chance(500))];
        _features.Add(Pick(FeatureCoverage.Protocols));
        _features.Add(Pick([Feature.DefaultDatabase, Feature.NamedDatabase]));
        Archive = _scratch.CreateDirectory("archive");
        Extensions = Has(Feature.Extension) ? NativeExtensions.Create(_scratch.CreateDirectory("extensions")) : [];
        File.WriteAllText(PathOf("secret"), new string('5', 64));
        File.WriteAllText(PathOf("key"), new string('7', 64));
    }

    internal SeededRandom Random { get; }

    internal string Archive { get; }

    /// <summary>The features that ran for the whole cluster, and so count for each of its databases.</summary>
    internal HashSet<Feature> ClusterFeatures { get; } = [];

    internal string? SecretFile => Has(Feature.Accounts) ? PathOf("secret") : null;

    internal string? KeyFile => Has(Feature.Encryption) ? PathOf("key") : null;

    internal string[] EncryptFlags => KeyFile is null ? [] : ["--encrypt", .. KeyFlags];

    internal string[] KeyFlags => KeyFile is { } path ? ["--archive-key", path] : [];

    internal SqliteExtension[] Extensions { get; }

    internal string[] ExtensionFlags => NativeExtensions.FlagsOf(Extensions);

    public void Dispose() => _scratch.Dispose();

    internal bool Has(Feature feature) => _features.Contains(feature);

    internal string PathOf(string name) => _scratch.PathOf(name);

    /// <summary>Returns a number that is unique in this run, for a key or a name.</summary>
    internal int NextNumber() => ++_numbers;

    internal T Pick<T>(IReadOnlyList<T> choices) => choices[Random.Next(0, choices.Count - 1)];

    internal void Log(string text) => _history.Enqueue(text.Replace(PathOf(""), "", StringComparison.Ordinal));

    internal string Describe() => $"Features: {string.Join(' ', _features.Order())}\n{string.Join('\n', _history)}";
}
