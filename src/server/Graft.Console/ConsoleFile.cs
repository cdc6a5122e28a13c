using System.IO.Compression;
using System.Security.Cryptography;

namespace Graft.Pages;

/// <summary>One static file of the web console, ready to be served.</summary>
internal sealed class ConsoleFile
{
    private readonly Lazy<ReadOnlyMemory<byte>> _packed;

    internal ConsoleFile(string name, ReadOnlyMemory<byte> bytes)
    {
        (Type, Bytes) = (TypeOf(name), bytes);
        Tag = Convert.ToHexStringLower(SHA256.HashData(bytes.Span).AsSpan(0, 8));
        _packed = new Lazy<ReadOnlyMemory<byte>>(() => Pack(bytes));
    }

    /// <summary>The value of the Content-Type header.</summary>
    public string Type { get; }

    /// <summary>The file's content.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The content compressed with gzip, computed on first use.</summary>
    public ReadOnlyMemory<byte> Packed => _packed.Value;

    /// <summary>A hash of the content for the ETag header, without quotes.</summary>
    public string Tag { get; }

    private static ReadOnlyMemory<byte> Pack(ReadOnlyMemory<byte> bytes)
    {
        var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.SmallestSize, leaveOpen: true))
        {
            gzip.Write(bytes.Span);
        }

        return packed.ToArray();
    }

    // Browsers run a module or apply a style sheet only if the content type is correct.
    private static string TypeOf(string name) =>
        Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".json" => "application/json; charset=utf-8",
            ".png" => "image/png",
            ".ico" => "image/x-icon",
            ".woff2" => "font/woff2",
            ".txt" => "text/plain; charset=utf-8",
            _ => "application/octet-stream",
        };
}
