using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>The file in which a database is prepared before it replaces the current one.</summary>
internal sealed class IncomingFile
{
    private readonly Generations _files;
    private readonly bool _isScratch;

    private IncomingFile(Generations files, string path, bool isScratch) =>
        (_files, Path, _isScratch) = (files, path, isScratch);

    internal string Path { get; }

    /// <summary>Returns the incoming state, which the next commit installs. Writes wait on a full disk.</summary>
    internal static IncomingFile StateOf(Generations files) => new(files, files.Incoming, isScratch: false);

    /// <summary>Returns a new scratch file, which a leader sends through the log. Writes fail on a full disk.</summary>
    internal static IncomingFile ScratchOf(Generations files) => new(files, files.NewImage(), isScratch: true);

    /// <summary>Deletes the file, if it exists.</summary>
    internal void Clear() => _files.Delete(Path);

    internal IDiskFile Create() => _isScratch ? _files.CreateImage(Path) : _files.CreateIncoming();

    internal void Write(IDiskFile file, ReadOnlySpan<byte> bytes, long offset)
    {
        if (_isScratch)
        {
            file.Write(bytes, offset);
        }
        else
        {
            _files.WriteIncoming(file, bytes, offset);
        }
    }

    /// <summary>Replaces the file with a copy from <see cref="Generations.NewImage"/>. Neither may be open.</summary>
    internal void ReplaceWith(string image) => _files.Replace(Path, image);
}
