using System.Buffers.Binary;
using System.Text;

namespace Graft.DatabasePages;

/// <summary>Executes queries about the databases. Any node can serve these queries.</summary>
/// <remarks>
/// An empty query returns the latest run and the list of databases. A database name returns the run number and all of
/// that database's pages.
/// </remarks>
internal static class PageQuery
{
    private const long BytesMax = 64 << 20;

    internal static async ValueTask<ReadOnlyMemory<byte>> AnswerAsync(
        PageImage image,
        ReadOnlyMemory<byte> query,
        CancellationToken cancellation
    )
    {
        using var response = new MemoryStream();
        if (query.IsEmpty)
        {
            using var writer = new BinaryWriter(response);
            JournalHead.WriteCatalog(writer, image.Run, image.Databases);
            return response.ToArray();
        }

        string name = Encoding.UTF8.GetString(query.Span);
        PageDatabase? requested = image.Databases.FirstOrDefault(database => database.Name == name);
        long bytes = (requested?.Size ?? 0L) * (requested?.PageSize ?? 0);
        if (bytes > BytesMax)
        {
            throw new InvalidOperationException(
                $"Database '{name}' is too large to return in a query: {bytes} bytes, but the limit is {BytesMax}."
            );
        }

        byte[] head = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(head, image.Run.Number);
        byte[] pages = new byte[bytes];
        await image.ForEachAsync(
            (database, number, page) =>
            {
                if (database == requested)
                {
                    page.CopyTo(pages.AsSpan((int)(number - 1) * page.Length));
                }
            },
            pause: null,
            cancellation
        );
        return (byte[])[.. head, .. pages];
    }
}
