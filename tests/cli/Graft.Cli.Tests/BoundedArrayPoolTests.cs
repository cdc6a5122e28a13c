using Graft.Tests.Support;

namespace Graft.Cli.Tests;

public sealed class BoundedArrayPoolTests : IDisposable
{
    private const int BytesMax = 1 << 20;

    private readonly VirtualTime _time = new();
    private readonly BoundedArrayPool _pool;

    public BoundedArrayPoolTests() => _pool = new BoundedArrayPool(BytesMax, _time);

    public void Dispose() => _pool.Dispose();

    [Theory]
    [InlineData(BoundedArrayPool.SmallBytesMax + 1)]
    [InlineData(256 << 10)]
    [InlineData((256 << 10) + 16)]
    public void An_array_is_at_most_a_quarter_too_large_and_has_one_user_at_a_time(int length)
    {
        byte[] first = _pool.Rent(length);
        _pool.Return(first);

        Assert.InRange(first.Length, length, length + (length / 4));
        Assert.Same(first, _pool.Rent(length));
        Assert.NotSame(first, _pool.Rent(length));
    }

    [Fact]
    public void A_full_pool_gives_up_the_size_that_was_used_longest_ago()
    {
        List<byte[]> burst = [.. Enumerable.Range(0, 100).Select(_ => _pool.Rent(64 << 10))];
        burst.ForEach(array => _pool.Return(array));
        Assert.Equal(BytesMax, _pool.KeptBytes);

        byte[] other = _pool.Rent(256 << 10);
        _pool.Return(other);

        Assert.Equal(BytesMax, _pool.KeptBytes);
        Assert.Same(other, _pool.Rent(256 << 10));
    }

    [Fact]
    public void Arrays_are_released_once_their_size_is_no_longer_used()
    {
        _pool.Return(_pool.Rent(64 << 10));
        _pool.Return(_pool.Rent(128 << 10));

        _time.MoveToNext().ForEach(static fire => fire());
        Assert.Equal(128 << 10, _pool.KeptBytes);
        _time.MoveToNext().ForEach(static fire => fire());

        Assert.Equal(0, _pool.KeptBytes);
        Assert.False(_time.HasTimer(BoundedArrayPool.TrimInterval));
    }
}
