using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>Writes a statement image, which is a SQLite file, to the incoming state.</summary>
/// <param name="files">The database's directory.</param>
/// <param name="check">Checks the incoming state once its file is closed.</param>
internal sealed class StatementImageReceiver(Generations files, Action check) : IImageReceiver
{
    private IDiskFile? _file = files.CreateIncoming();
    private long _length;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        files.WriteIncoming(_file!, bytes, _length);
        _length += bytes.Length;
    }

    public void Complete()
    {
        Dispose();
        check();
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }
}
