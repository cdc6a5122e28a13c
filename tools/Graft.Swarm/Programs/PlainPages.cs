using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>
/// A reference model of the databases that accepted page commands produce, without journals, files or rejections.
/// </summary>
internal sealed class PlainPages
{
    private readonly SortedDictionary<string, byte[]> _databases = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<(uint Number, byte[] Page)>> _open = [with(StringComparer.Ordinal)];

    internal byte[] this[string database] => _databases.GetValueOrDefault(database, []);

    internal void Take(PageCommand command)
    {
        if (command.Kind is PageCommandKind.BeginRun or PageCommandKind.EndRun)
        {
            _open.Clear();
            return;
        }

        if (command.Part == 0 || command.Kind == PageCommandKind.Drop)
        {
            _open[command.Database] = [];
        }

        byte[] pages = new byte[command.Pages.Count * command.PageSize];
        ModelCheck.True(command.Pages.TryUnpack(pages));
        for (int place = 0; place < command.Pages.Count; place++)
        {
            byte[] page = pages.AsSpan(place * command.PageSize, command.PageSize).ToArray();
            _open[command.Database].Add((command.Pages[place], page));
        }

        if (command.Kind == PageCommandKind.Commit)
        {
            _databases[command.Database] = Write(
                this[command.Database],
                command.Size,
                command.PageSize,
                _open[command.Database]
            );
        }
    }

    /// <summary>Returns the file contents after a transaction.</summary>
    internal static byte[] Write(byte[] before, uint size, int pageSize, IEnumerable<(uint Number, byte[] Page)> pages)
    {
        byte[] after = new byte[size * pageSize];
        before.AsSpan(0, Math.Min(before.Length, after.Length)).CopyTo(after);
        foreach ((uint number, byte[] page) in pages)
        {
            page.CopyTo(after, (int)(number - 1) * pageSize);
        }

        return after;
    }
}
