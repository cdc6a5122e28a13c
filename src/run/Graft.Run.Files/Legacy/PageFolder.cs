using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// Checkpoints pages from journals into a database file. If interrupted, it can be restarted from the beginning.
/// </summary>
internal static class PageFolder
{
    internal static void Fold(PageMap map, PageDatabase database, IDiskFile file, CancellationToken cancellation)
    {
        // First truncate to the valid prefix, so that any later extension reads as zeros.
        long floor = (long)map.FloorOf(database.Name) * database.PageSize;
        if (file.Length > floor)
        {
            file.SetLength(floor);
        }

        map.ForEach(
            (owner, number, page) =>
            {
                if (owner.Id == database.Id)
                {
                    file.Write(page, (long)(number - 1) * database.PageSize);
                }
            },
            cancellation
        );
        long length = (long)database.Size * database.PageSize;
        if (file.Length != length)
        {
            file.SetLength(length);
        }
    }
}
