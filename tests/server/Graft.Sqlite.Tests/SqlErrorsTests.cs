using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Sqlite.Tests;

public sealed class SqlErrorsTests
{
    private static readonly MethodInfo[] Messages =
    [
        .. typeof(SqlErrors)
            .GetMethods(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Where(static method => method.IsVirtual),
    ];

    /// <summary>
    /// Nodes of released versions produce these bytes. The hash also changes if a message has no frozen counterpart. A
    /// message that no released rule set can produce must not be virtual.
    /// </summary>
    [Theory]
    [InlineData(1, "ff886bcce3f175a5")]
    [InlineData(2, "e51f142d8b8089f2")]
    [InlineData(3, "e51f142d8b8089f2")]
    [InlineData(4, "e29700b13347275d")]
    [InlineData(5, "238d951a6efe88d6")]
    [InlineData(6, "238d951a6efe88d6")]
    [InlineData(7, "238d951a6efe88d6")]
    public void The_messages_of_a_released_rule_set_never_change(int set, string hash)
    {
        SqlErrors errors = SqlErrors.For(RuleSets.All[set - 1]);
        IEnumerable<string> texts = Messages
            .Select(method => (string)method.Invoke(errors, [.. method.GetParameters().Select(Argument)])!)
            .Concat([
                errors.ResultConflict(2, 2),
                errors.OverBudget(SqlRequest.StepBudgetMax),
                ReleasedSqlErrors.NoEngineYet,
            ]);

        Assert.Equal(hash, HashOf(texts));
    }

    /// <summary>Statement replication can produce these messages, which have had only one wording.</summary>
    [Fact]
    public void The_messages_that_rule_set_4_added_never_change()
    {
        AccountList accounts = AccountList.Empty with
        {
            Accounts = AccountList.Empty.Accounts.Add("ada", new Account("ada", AccountRights.None, null)),
            Tokens = AccountList.Empty.Tokens.Add("valid", new AccountToken("valid", "ada", "", null, null)),
        };
        byte[] write = SqlWire.Encode(TestDatabase.Request("SELECT 1"));
        var sender = new CommandSender(SenderKind.Token, "ada", "valid", HasFullAccess: true);

        string?[] texts =
        [
            SqlErrors.GeneratedColumnsTooDeep,
            SqlErrors.NoExecutor,
            SqlErrors.RegexpMemory,
            SqlErrors.AlterColumnNeedsEffects,
            SqlErrors.PragmaNeedsEffects("<0>"),
            SqlErrors.UncheckableSchema("<0>"),
            CommandSender.Anonymous.Authorize(accounts, write),
            (sender with { User = "grace" }).Authorize(accounts, write),
            (sender with { CredentialId = "revoked" }).Authorize(accounts, write),
            (sender with { Kind = SenderKind.Password }).Authorize(accounts, write),
            sender.Authorize(accounts, write),
            sender.Authorize(accounts, SqlWire.Encode(new AccountChange.Remove(0, "ada"))),
        ];

        Assert.Equal(texts.Length, texts.OfType<string>().Distinct().Count());
        Assert.Equal("30493d7c05a39abf", HashOf(texts));
    }

    [Fact]
    public void The_messages_that_rule_set_5_added_never_change()
    {
        string[] texts =
        [
            SqlErrors.OverStandardBudget(1),
            SqlErrors.OverStandardBudget(SqlRequest.StepBudgetMax),
            SqlErrors.For(RuleSets.Fifth).ResultTooLarge(int.MaxValue),
        ];

        Assert.Equal("c27d1e25149f00ab", HashOf(texts));
    }

    [Fact]
    public void The_messages_that_rule_set_6_added_never_change()
    {
        string[] texts =
        [
            SqlErrors.ModuleMissing("<0>"),
            ExtensionList.Unsupported,
            ClusterSetting.OptimizeInterval.Unsupported,
            DatabaseErrors.NotNamed,
            UuidFunctions.NeedsEffects,
        ];

        Assert.Equal("fdb835c654489c4f", HashOf(texts));
    }

    [Fact]
    public void The_messages_that_rule_set_7_added_never_change()
    {
        string[] texts =
        [
            SqlErrors.TimeConflict(1, 2),
            DefaultMaxSize.Unsupported,
            DatabaseErrors.NoDefaultMaxSize,
            DatabaseErrors.NoBackupPermission,
        ];

        Assert.Equal("fe47958e6ea92f3c", HashOf(texts));
    }

    [Theory]
    [InlineData(1, "the request began a transaction and didn't end it; a transaction can't wait for another request")]
    [InlineData(3, "the request began a transaction and didn't end it; send all its statements together")]
    [InlineData(4, "BEGIN without COMMIT. Send the whole transaction in one request")]
    public async Task A_write_uses_the_wording_of_its_rule_set_and_a_query_the_current_one(int set, string expected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = RuleSets.All[set - 1],
            }
        );

        Assert.StartsWith(expected, (await database.ExecuteAsync("BEGIN")).Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal(
            SqlErrors.Standard.AttachNotAllowed,
            (await database.QueryAsync("ATTACH 'x' AS y")).FirstFailure?.Message
        );
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void The_table_of_a_conflict_is_found_in_either_wording(int set)
    {
        SqlErrors errors = SqlErrors.For(RuleSets.All[set - 1]);
        string[] calls = ["SELECT * FROM person", "UPDATE todo SET done=1"];

        Assert.Equal("note", ConflictTable.Find(errors.RowIdConflict("note"), calls));
        Assert.Equal("todo", ConflictTable.Find(errors.ResultConflict(1, 2), calls));
        Assert.Equal("unknown", ConflictTable.Find(errors.ResultConflict(2, 2), calls));
    }

    [Fact]
    public void An_incomplete_upload_is_not_reported_as_a_wrong_hash()
    {
        Assert.Contains("incomplete (1 of 2 bytes", SqlErrors.Standard.UploadMismatch(1, 2), StringComparison.Ordinal);
        Assert.Contains("SHA-256", SqlErrors.Standard.UploadMismatch(2, 2), StringComparison.Ordinal);
    }

    private static string HashOf(IEnumerable<string?> texts) =>
        Convert.ToHexStringLower(
            SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', texts.Order(StringComparer.Ordinal))))
        )[..16];

    private static object? Argument(ParameterInfo parameter) =>
        parameter.ParameterType == typeof(string) ? $"<{parameter.Position}>"
        : parameter.ParameterType == typeof(SqlRowCountMismatch) ? new SqlRowCountMismatch(1, 2)
        : Convert.ChangeType(
            parameter.Position + 1,
            parameter.ParameterType,
            System.Globalization.CultureInfo.InvariantCulture
        );
}
