using System.Buffers.Binary;
using System.Text;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>Executes queries about the databases. Any node can serve these queries.</summary>
/// <remarks>
/// An empty query returns the latest run and the list of databases. A database name returns the run number and all of
/// that database's pages.
/// </remarks>
internal static class PageQuery
{
    private const long BytesMax = 64 << 20;

    internal static ReadOnlyMemory<byte> Answer(TreeImage image, ReadOnlyMemory<byte> query)
    {
        IReadOnlyList<PageDatabase> databases = image.View.ListDatabases();
        if (query.IsEmpty)
        {
            return CatalogCodec.Encode(image.View.Run, databases);
        }

        string name = Encoding.UTF8.GetString(query.Span);
        PageDatabase? requested = databases.FirstOrDefault(database => database.Name == name);
        long bytes = (requested?.Size ?? 0L) * (requested?.PageSize ?? 0);
        if (bytes > BytesMax)
        {
            throw new InvalidOperationException(
                $"Database '{name}' is too large to return in a query: {bytes} bytes, but the limit is {BytesMax}."
            );
        }

        byte[] answer = new byte[sizeof(ulong) + bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(answer, image.View.Run.Number);
        if (requested is not null)
        {
            IPageSource pages = image.OpenPages(requested.Id);
            for (int done = 0; done < pages.PageCount; done++)
            {
                pages.Read((uint)done + 1, answer.AsSpan(sizeof(ulong) + (done * pages.PageSize), pages.PageSize));
            }
        }

        return answer;
    }
}
