using Graft.Storage;

namespace Graft.Cli;

/// <summary>A directory with a file NAME.db for each database. It appears only when it is complete.</summary>
internal sealed class DatabaseDirectory : IDisposable
{
    internal const string Extension = ".db";

    /// <summary>The file that lists the databases that a backup lacks. Absent if there are none.</summary>
    internal const string OmittedFile = "omitted.txt";

    private readonly string _path;
    private readonly ScratchDirectory _scratch;
    private readonly string _partial;
    private readonly List<(string Name, LocalDatabase File, ulong Index)> _files = [];

    /// <exception cref="FailureException">The path exists, or its parent isn't writable.</exception>
    internal DatabaseDirectory(string path)
    {
        _path = Path.TrimEndingDirectorySeparator(path);
        if (Path.Exists(_path))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"'{path}' already exists") { Facts = ["choose a new directory"] }
            );
        }

        _scratch = new ScratchDirectory(_path);
        _partial = _scratch.CreateDirectory("databases");
    }

    public void Dispose() => _scratch.Dispose();

    /// <summary>Returns where to write a database.</summary>
    internal string PathOf(string name) => Path.Join(_partial, name + Extension);

    /// <summary>Records that a database was written, with all writes up to an index.</summary>
    internal void Add(string name, LocalDatabase file, ulong index) =>
        _files.Add((name, file with { Path = Path.Join(_path, name + Extension) }, index));

    /// <summary>Gives the directory its name, and prints the contents.</summary>
    internal async Task CompleteAsync(Invocation run, IReadOnlyList<string>? omitted = null)
    {
        try
        {
            if (omitted is [_, ..])
            {
                WriteOmitted(omitted);
            }

            Directory.Move(_partial, _path);
            FileSync.FlushName(_path);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{_path}'") { Facts = [failed.Message.TrimEnd('.')] }
            );
        }

        await run.Terminal.Out.WriteAsync(
            run.IsJson ? ToJson()
            : run.IsQuiet ? ""
            : string.Concat(_files.Select(static each => $"{each.File.Path}  {each.File.Summary}\n"))
        );
    }

    private void WriteOmitted(IReadOnlyList<string> omitted)
    {
        string path = Path.Join(_partial, OmittedFile);
        File.WriteAllLines(path, omitted);
        using FileStream file = File.OpenWrite(path);
        FileSync.Flush(file);
        FileSync.FlushName(path);
    }

    private string ToJson() => JsonText.OfKind("DatabaseFiles", json =>
        {
            json.WriteString("directory", _path);
            json.WriteStartArray("databases");
            foreach ((string name, LocalDatabase file, ulong index) in _files)
            {
                json.WriteStartObject();
                json.WriteString("name", name);
                json.WriteString("file", file.Path);
                json.WriteNumber("bytes", file.Bytes);
                json.WriteNumber("rows", file.Rows);
                json.WriteNumber("index", index);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
}
