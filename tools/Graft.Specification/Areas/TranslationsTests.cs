namespace Graft.Specification;

public class BasicTypesQuerySetup : BasicTypesQueryFixtureBase, ITestSqlLoggerFactory
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
}

public class ByteArrayTranslationsTests(BasicTypesQuerySetup setup)
    : ByteArrayTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class EnumTranslationsTests(BasicTypesQuerySetup setup) : EnumTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class GuidTranslationsTests(BasicTypesQuerySetup setup) : GuidTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class JsonTranslationsTests(JsonTranslationsTests.Setup setup)
    : JsonTranslationsRelationalTestBase<JsonTranslationsTests.Setup>(setup)
{
    public class Setup : JsonTranslationsQueryFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override string RemoveJsonProperty(string column, string property) =>
            $"json_remove({column}, '$.{property}')";
    }
}

public class MathTranslationsTests(BasicTypesQuerySetup setup) : MathTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class MiscellaneousTranslationsTests(BasicTypesQuerySetup setup)
    : MiscellaneousTranslationsRelationalTestBase<BasicTypesQuerySetup>(setup);

public class StringTranslationsTests(BasicTypesQuerySetup setup)
    : StringTranslationsRelationalTestBase<BasicTypesQuerySetup>(setup);

public class ArithmeticOperatorTranslationsTests(BasicTypesQuerySetup setup)
    : ArithmeticOperatorTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class BitwiseOperatorTranslationsTests(BasicTypesQuerySetup setup)
    : BitwiseOperatorTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class ComparisonOperatorTranslationsTests(BasicTypesQuerySetup setup)
    : ComparisonOperatorTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class LogicalOperatorTranslationsTests(BasicTypesQuerySetup setup)
    : LogicalOperatorTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class MiscellaneousOperatorTranslationsTests(BasicTypesQuerySetup setup)
    : MiscellaneousOperatorTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class DateOnlyTranslationsTests(BasicTypesQuerySetup setup)
    : DateOnlyTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class DateTimeOffsetTranslationsTests(BasicTypesQuerySetup setup)
    : DateTimeOffsetTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class DateTimeTranslationsTests(BasicTypesQuerySetup setup)
    : DateTimeTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class TimeOnlyTranslationsTests(BasicTypesQuerySetup setup)
    : TimeOnlyTranslationsTestBase<BasicTypesQuerySetup>(setup);

public class TimeSpanTranslationsTests(BasicTypesQuerySetup setup)
    : TimeSpanTranslationsTestBase<BasicTypesQuerySetup>(setup);
