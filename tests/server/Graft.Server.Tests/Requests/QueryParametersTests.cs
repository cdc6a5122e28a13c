namespace Graft.Server.Tests;

public sealed class QueryParametersTests
{
    private const string NoDuration = " is not a valid duration; use a positive number with a unit, such as 5s";

    [Theory]
    [InlineData("transaction", true)]
    [InlineData("transaction=&transaction=TRUE&transaction=1", true)]
    [InlineData("atomic=true", true)]
    [InlineData("transaction=False", false)]
    [InlineData("transaction=0&readonly=false", false)]
    [InlineData("", false)]
    public void A_flag_is_on_unless_it_is_absent_or_false(string query, bool isOn) =>
        Assert.Equal(isOn, Parse(query).Has("transaction"));

    [Fact]
    public void Escapes_are_undone() =>
        Assert.Equal(
            "SELECT * FROM fée WHERE a>'1+1'",
            QueryParameters
                .Parse("q=SELECT+*%20FROM%20f%C3%A9e+WHERE+a%3E'1%2B1'", SqlRouteOptions.QueryInUrl)
                .Find("q")
        );

    [Fact]
    public void No_duration_is_longer_than_a_timer_holds() =>
        Assert.Equal(TimeSpan.FromDays(30), Parse("timeout=100000h").Duration("timeout"));

    [Fact]
    public void A_handler_cannot_read_an_option_that_its_route_lacks() =>
        Assert.Throws<InvalidOperationException>(() => Parse("").Has("dry_run"));

    [Theory]
    [InlineData("timeout=5", "timeout" + NoDuration)]
    [InlineData("freshness=-1s", "freshness" + NoDuration)]
    [InlineData("db_timeout=", "db_timeout" + NoDuration)]
    [InlineData("retries=many", "retries is not a valid integer")]
    [InlineData("min_index=-1", "min_index is not a valid integer")]
    [InlineData("freshness_strict", "freshness_strict requires freshness")]
    [InlineData("tx=%zz", "invalid URL escape \"%zz\"")]
    [InlineData("tx=%a", "invalid URL escape \"%a\"")]
    [InlineData("tx=%e9", "the query string contains escapes that aren't valid UTF-8")]
    [InlineData("a;b", "invalid semicolon separator in query")]
    [InlineData("typing=exact", "typing must be rqlite or lossless")]
    [InlineData("format=xml", "format must be json or ndjson")]
    [InlineData("transactional", "unknown option 'transactional'; did you mean transaction?")]
    [InlineData("Timings", "unknown option 'Timings'; did you mean timings?")]
    [InlineData("strict=flase", "strict must be true or false; did you mean false?")]
    [InlineData(
        "level=linearisable",
        "level must be linearizable, strong, weak, lease, none or auto; did you mean linearizable?"
    )]
    [InlineData("level=none&level=strong", "level is repeated with different values; send it once")]
    [InlineData("atomic&transaction=false", "transaction is repeated with different values; send it once")]
    [InlineData("readonly", "readonly requires tx=begin")]
    [InlineData("tx=n1-1&lock", "lock requires tx=begin")]
    [InlineData("tx=n1-1&time_limit=1m", "time_limit can't be changed after the transaction has begun")]
    [InlineData("tx=begin&max_rows=1", "max_rows can't be combined with tx")]
    public void Invalid_parameters_are_rejected_with_a_reason(string query, string error)
    {
        RequestRefusedException? refused = QueryParameters.Parse(query, SqlRouteOptions.Request).Refusal;

        Assert.Equal((400, error), (refused?.Status, refused?.Message));
    }

    [Theory]
    [InlineData("", true, "linearizable", ReadConsistencyKind.Linearizable, null)]
    [InlineData("", false, "linearizable", ReadConsistencyKind.Linearizable, null)]
    [InlineData("level=weak", true, "lease", ReadConsistencyKind.Lease, null)]
    [InlineData("level=lease", true, "lease", ReadConsistencyKind.Lease, null)]
    [InlineData("level=None", true, "none", ReadConsistencyKind.Local, null)]
    [InlineData("level=none&freshness=2s", true, "bounded", ReadConsistencyKind.Bounded, null)]
    [InlineData("level=none&freshness=1ns", true, "bounded", ReadConsistencyKind.Bounded, null)]
    [InlineData("level=none&freshness=2s&min_index=7", true, "bounded", ReadConsistencyKind.Bounded, 7UL)]
    [InlineData("level=none&min_index=7", true, "at_least", ReadConsistencyKind.AtLeast, null)]
    [InlineData("min_index=7", true, "at_least", ReadConsistencyKind.AtLeast, null)]
    [InlineData("min_index=7&freshness=2s", true, "linearizable", ReadConsistencyKind.Linearizable, 7UL)]
    [InlineData("level=LINEARIZABLE", true, "linearizable", ReadConsistencyKind.Linearizable, null)]
    [InlineData("level=strong&min_index=7", true, "linearizable", ReadConsistencyKind.Linearizable, 7UL)]
    [InlineData("level=auto", true, "linearizable", ReadConsistencyKind.Linearizable, null)]
    [InlineData("level=auto", false, "none", ReadConsistencyKind.Local, null)]
    [InlineData("level=auto&freshness=1s", false, "bounded", ReadConsistencyKind.Bounded, null)]
    public void An_rqlite_level_is_never_weakened(
        string query,
        bool isVoter,
        string name,
        ReadConsistencyKind kind,
        ulong? after
    )
    {
        ReadChoice choice = ReadChoice.Of(Parse(query), isVoter);

        Assert.Equal((name, kind, after), (choice.Name, choice.Consistency.Kind, choice.After?.Value));
    }

    private static QueryParameters Parse(string query)
    {
        QueryParameters parameters = QueryParameters.Parse(query, SqlRouteOptions.Request);
        Assert.Null(parameters.Refusal);
        return parameters;
    }
}
