using System.Numerics;

namespace Graft.Pages;

/// <summary>The argument checks that the store's files share.</summary>
internal static class PageArguments
{
    internal const int PageSizeMax = 65_536;

    internal static void CheckPageSize(int pageSize)
    {
        if (pageSize is < 512 or > PageSizeMax || !BitOperations.IsPow2(pageSize))
        {
            throw new ArgumentOutOfRangeException(
                nameof(pageSize),
                pageSize,
                "The page size must be a power of two from 512 to 65,536."
            );
        }
    }

    /// <summary>Checks that a page exists, and that a buffer has the size of one page.</summary>
    internal static void CheckPage(IPageSource file, uint page, int bufferBytes)
    {
        ArgumentOutOfRangeException.ThrowIfZero(page);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(page, file.PageCount);
        ArgumentOutOfRangeException.ThrowIfNotEqual(bufferBytes, file.PageSize);
    }

    /// <summary>Returns the number of pages in a buffer, which must hold whole pages.</summary>
    internal static uint CountPages(IPageSource file, int bufferBytes) =>
        bufferBytes % file.PageSize == 0
            ? (uint)(bufferBytes / file.PageSize)
            : throw new ArgumentOutOfRangeException(
                nameof(bufferBytes),
                bufferBytes,
                $"The buffer must hold whole pages of {file.PageSize} bytes."
            );
}
