using System.Globalization;
using System.Security.Cryptography;
using Graft.Run.Supervisor;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>A directory with a file NAME.db for each database. It appears only when it is complete.</summary>
internal sealed class DatabaseDirectory : IDisposable
{
    internal const string Extension = ".db";

    /// <summary>The files' checksums, in the format of <c>sha256sum</c>. Version 0.5.0 didn't write it.</summary>
    internal const string HashFile = "SHA256SUMS";

    /// <summary>Has a line "NAME KEY=VALUE" for each setting. Version 0.5.0 would reject these in the list.</summary>
    internal const string SettingsFile = "settings.txt";

    // Lists every database with its size limit, even one whose backup has failed.
    private const string ListFile = "databases.txt";
    private const string Unfinished = "unfinished";

    private readonly string _path;
    private readonly BackupOutput _output;
    private readonly string _partial;
    private readonly List<(string Name, LocalDatabase File, ulong Index)> _files = [];
    private readonly List<string> _list = [];
    private readonly List<string> _settings = [];

    /// <exception cref="FailureException">The path exists, or its parent isn't writable.</exception>
    internal DatabaseDirectory(Invocation run, string path, bool isPlain = false)
    {
        _path = Path.TrimEndingDirectorySeparator(path);
        if (Path.Exists(_path))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"'{path}' already exists") { Facts = ["choose a new directory"] }
            );
        }

        _output = new BackupOutput(run, _path, isPlain: isPlain);
        _partial = _output.Scratch.CreateDirectory("databases");
    }

    internal bool IsEncrypted => _output.IsEncrypted;

    public void Dispose() => _output.Dispose();

    /// <summary>Returns the size limits by name. A directory that a user has assembled has none.</summary>
    /// <exception cref="FailureException">A listed database has no file, or may lack data.</exception>
    internal static Dictionary<string, long> ReadLimits(string directory, string? only = null)
    {
        string path = Path.Join(directory, ListFile);
        var limits = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (string line in ReadLines(path))
        {
            string[] words = line.TrimEnd().Split(' ');
            if (only is not null && words[0] != only)
            {
                continue;
            }

            if (words is [var database, _, Unfinished])
            {
                throw new FailureException(
                    new Failure(
                        FailureCode.Refused,
                        $"{database} was copied during an unfinished restore, and may lack data"
                    )
                    {
                        Outcome = Outcome.NotApplied,
                        Hints = [$"to accept it as it is, delete the word '{Unfinished}' from {ShellWord.Of(path)}"],
                    }
                );
            }

            limits[words[0]] =
                words is [_, var text]
                && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long bytes)
                    ? bytes
                    : throw Failure.Usage($"{path}: expected a name and a size limit in bytes, found '{line}'");
        }

        string[] missing = [.. limits.Keys.Where(name => !File.Exists(Path.Join(directory, name + Extension)))];
        return missing.Length == 0
            ? limits
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"the backup '{directory}' lacks some databases")
                {
                    Facts = [$"missing: {string.Join(", ", missing)}"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"to restore only the others, delete these names' lines from {ShellWord.Of(path)}"],
                }
            );
    }

    /// <summary>Returns the settings by name. Version 0.5.0 recorded none.</summary>
    /// <exception cref="FailureException">A line is malformed.</exception>
    internal static Dictionary<string, SavedSettings> ReadSettings(string directory, Action<string>? warn)
    {
        string path = Path.Join(directory, SettingsFile);
        var settings = new Dictionary<string, SavedSettings>(StringComparer.Ordinal);
        foreach (string line in ReadLines(path))
        {
            try
            {
                if (
                    line.Trim().Split(' ', 2) is not [var name, var pair]
                    || pair.Split('=', 2, StringSplitOptions.TrimEntries) is not [var key, var value]
                )
                {
                    throw Failure.Usage("expected a database's name and KEY=VALUE");
                }

                settings[name] = settings.GetValueOrDefault(name, SavedSettings.None).With(key, value);
                if (!settings[name].Keys.Contains(key))
                {
                    warn?.Invoke($"warning: {path}: ignoring the unknown setting '{key}' of {name}");
                }
            }
            catch (FailureException invalid)
            {
                throw Failure.Usage($"{path}: {invalid.Failure.Message}", $"correct or delete the line '{line}'");
            }
        }

        return settings;
    }

    /// <summary>Returns the recorded checksums by file name, including the extension.</summary>
    internal static Dictionary<string, string> ReadHashes(string directory)
    {
        string path = Path.Join(directory, HashFile);
        var hashes = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string line in ReadLines(path))
        {
            if (line.Split([' ', '*'], StringSplitOptions.RemoveEmptyEntries) is not [var hash, var file])
            {
                throw Failure.Usage(
                    $"{path}: expected a checksum and a file name, found '{line}'",
                    "correct the line, or delete the file to restore without checksums"
                );
            }

            hashes[Path.GetFileName(file)] = hash;
        }

        return hashes;
    }

    /// <summary>Returns the SHA-256 of a file followed by its WAL, if it has one, in upper case.</summary>
    /// <remarks>A restore includes the rows in a WAL, which the hash of the main file wouldn't reveal.</remarks>
    internal static string HashOf(string path)
    {
        string wal = PhysicalPath.Resolve(path) + "-wal";
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[1 << 16];
        Append(path);
        try
        {
            Append(wal);
        }
        catch (FileNotFoundException)
        {
            // An application that uses the database deletes the WAL whenever it closes its last connection.
        }

        return Convert.ToHexString(hash.GetHashAndReset());

        void Append(string part)
        {
            using FileStream file = BackupInput.OpenShared(part);
            for (int count; (count = file.Read(buffer)) > 0; )
            {
                hash.AppendData(buffer, 0, count);
            }
        }
    }

    /// <summary>Records that the directory is complete only with a database.</summary>
    internal void Expect(string name, long maxBytes, bool isRestoring = false) =>
        _list.Add(
            string.Create(CultureInfo.InvariantCulture, $"{name} {maxBytes}{(isRestoring ? $" {Unfinished}" : "")}")
        );

    /// <summary>Returns where to write a database.</summary>
    internal string PathOf(string name) => Path.Join(_partial, name + Extension);

    /// <summary>Records that a database was written, with all writes up to an index.</summary>
    internal void Add(string name, LocalDatabase file, ulong index) =>
        _files.Add(
            (name, file with { Path = _output.IsEncrypted ? _path : Path.Join(_path, name + Extension) }, index)
        );

    /// <inheritdoc cref="BackupOutput.Record"/>
    internal void Record(SavedDatabase database) => _output.Record(database);

    /// <summary>Records a database's settings, as formatted by <see cref="SavedSettings"/>.</summary>
    internal void AddSettings(string name, IEnumerable<string> settings) =>
        _settings.AddRange(settings.Select(each => $"{name} {each}"));

    /// <summary>Gives the directory its name or encrypts it as one file, and prints the contents.</summary>
    internal async Task CompleteAsync(Invocation run, CancellationToken cancellation)
    {
        EncryptedFile? encrypted = null;
        try
        {
            WriteLines(ListFile, _list);
            WriteLines(SettingsFile, _settings);
            WriteLines(HashFile, _files.Select(each => $"{HashOf(PathOf(each.Name))}  {each.Name}{Extension}"));
            if (_output.IsEncrypted)
            {
                encrypted = await _output.EncryptAsync(
                    BackupContent.Databases,
                    target => DatabaseBundle.WriteAsync(_partial, target, cancellation),
                    cancellation
                );
            }
            else
            {
                Directory.Move(_partial, _path);
                FileSync.FlushName(_path);
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{_path}'") { Facts = [_output.Describe(failed)] }
            );
        }

        await run.Terminal.PrintAsync(
            run.IsJson ? ToJson(encrypted)
            : run.IsQuiet ? ""
            : encrypted is null
                ? string.Concat(_files.Select(static each => $"{each.File.Path}  {each.File.Summary}\n"))
            : string.Concat(_files.Select(static each => $"{each.Name}  {each.File.Summary}\n"))
                + $"{_path}  {Words.Bytes(encrypted.Bytes)}, {encrypted.Describe()}"
        );
    }

    private static IEnumerable<string> ReadLines(string path) =>
        File.Exists(path) ? File.ReadLines(path).Where(static each => each.Length > 0) : [];

    private void WriteLines(string name, IEnumerable<string> lines)
    {
        string path = Path.Join(_partial, name);
        File.WriteAllLines(path, lines);
        using FileStream file = File.OpenWrite(path);
        FileSync.Flush(file);
        FileSync.FlushName(path);
    }

    private string ToJson(EncryptedFile? encrypted) => JsonText.OfKind("DatabaseFiles", json =>
        {
            json.WriteString("directory", _path);
            json.WriteStartArray("databases");
            foreach ((string name, LocalDatabase file, ulong index) in _files)
            {
                json.WriteStartObject();
                json.WriteString("name", name);
                json.WriteString("file", file.Path);
                json.WriteNumber("bytes", file.Bytes);
                file.WriteSummary(json);
                json.WriteNumber("index", index);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            encrypted?.Write(json);
        });
}
