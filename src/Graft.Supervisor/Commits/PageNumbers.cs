namespace Graft.Supervisor;

/// <summary>A list of page numbers that reuses its memory, so that typical commits do not allocate.</summary>
internal sealed class PageNumbers
{
    private uint[] _numbers = new uint[1024];

    internal int Count { get; private set; }

    internal uint this[int index] => _numbers[index];

    internal void Add(uint page)
    {
        if (Count == _numbers.Length)
        {
            Array.Resize(ref _numbers, Count * 2);
        }

        _numbers[Count++] = page;
    }

    internal void Clear() => Count = 0;
}
