using Microsoft.EntityFrameworkCore.Types;

namespace Graft.Specification;

public abstract class TypeSetup<T>(T value, T other) : RelationalTypeFixtureBase<T>
{
    public override T Value => value;

    public override T OtherValue => other;

    protected override string StoreName => $"{typeof(T).Name}Type";

    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class BoolTypeTests(BoolTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<bool, BoolTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<bool>(true, false);
}

public class ByteTypeTests(ByteTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<byte, ByteTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<byte>(byte.MinValue, byte.MaxValue);
}

public class ShortTypeTests(ShortTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<short, ShortTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<short>(short.MinValue, short.MaxValue);
}

public class IntTypeTests(IntTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<int, IntTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<int>(int.MinValue, int.MaxValue);
}

public class LongTypeTests(LongTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<long, LongTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<long>(long.MinValue, long.MaxValue);
}

public class FloatTypeTests(FloatTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<float, FloatTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<float>(12.25f, -3f);
}

public class DoubleTypeTests(DoubleTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<double, DoubleTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<double>(12.25, -3);
}

public class DecimalTypeTests(DecimalTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<decimal, DecimalTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<decimal>(12.25m, -3m);
}

public class StringTypeTests(StringTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<string, StringTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<string>("one", "another");
}

public class GuidTypeTests(GuidTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<Guid, GuidTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<Guid>(new Guid(1, 2, 3, new byte[8]), new Guid(-1, -2, -3, new byte[8]));
}

public class DateTimeTypeTests(DateTimeTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<DateTime, DateTimeTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<DateTime>(new DateTime(2024, 2, 29, 13, 14, 15), new DateTime(1999, 12, 31));
}

public class DateTimeOffsetTypeTests(DateTimeOffsetTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<DateTimeOffset, DateTimeOffsetTypeTests.Setup>(setup, output)
{
    public class Setup()
        : TypeSetup<DateTimeOffset>(
            new(2024, 2, 29, 13, 14, 15, TimeSpan.FromHours(2)),
            new(1999, 12, 31, 0, 0, 0, TimeSpan.Zero)
        );
}

public class DateOnlyTypeTests(DateOnlyTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<DateOnly, DateOnlyTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<DateOnly>(new(2024, 2, 29), new(1999, 12, 31));
}

public class TimeOnlyTypeTests(TimeOnlyTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<TimeOnly, TimeOnlyTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<TimeOnly>(new(13, 14, 15), new(6, 30, 0));
}

public class TimeSpanTypeTests(TimeSpanTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<TimeSpan, TimeSpanTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<TimeSpan>(new(13, 14, 15), new(6, 30, 0));
}

public class ByteArrayTypeTests(ByteArrayTypeTests.Setup setup, ITestOutputHelper output)
    : RelationalTypeTestBase<byte[], ByteArrayTypeTests.Setup>(setup, output)
{
    public class Setup() : TypeSetup<byte[]>([7, 0, 255], [1])
    {
        public override Func<byte[], byte[], bool> Comparer => (one, other) => one.SequenceEqual(other);
    }
}
